// Package explaincmd implements volant explain.
package explaincmd

import (
	"volant/controller/cli"
	"volant/internal/manual"
)

// Command is volant explain.
var Command = &cli.Command{
	Run: explainMain,
	Page: manual.Page{
		Summary: "show where the value of a variable comes from",
		Text: []string{
			"Shows the value of a variable on a host, the definition that wins with its file, line and precedence level, the definitions that it overrides, and the variables that its template uses. It does not connect to any host or run any task. Vault content is masked.",
			"With a playbook, it shows the value in each play that targets the host, and in the tasks where it differs. If the value depends on facts, set_fact, register or anything else that only a run can know, it shows those statements instead of a value.",
		},
		Environment: cli.ConfigEnvironment, Files: cli.ConfigFiles,
		Exit: []manual.Item{
			{Term: "0", Text: "The variable has a value, or a run may define it."},
			{Term: "1", Text: "The variable is undefined or cannot be rendered, or the playbook was not found."},
			{Term: "2", Text: "Invalid command line."},
			{Term: "4", Text: "A file failed to load or could not be decrypted."},
			{Term: "5", Text: "The host is unknown, or the variable name or the configuration is invalid."},
		},
		Examples: []manual.Item{
			{Term: "volant explain http_port --host web1 -i inventory", Text: "explain an inventory variable"},
			{Term: "volant explain nginx.workers --host web1 -i inventory site.yml", Text: "explain one key in each play and role"},
			{Term: "volant explain http_port --host web1 --json | jq '.scopes[].definition'", Text: "print the winning definition as JSON"},
		},
		See: []string{"volant inventory", "volant playbook"},
	},
	Common: map[string][]string{
		"": {"--host", "--inventory", "--extra-vars", "--json", "--ask-vault-password"},
	},
}
