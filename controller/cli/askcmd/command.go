// Package askcmd implements volant ask.
package askcmd

import (
	"volant/controller/cli"
	"volant/internal/manual"
)

// Command is volant ask.
var Command = &cli.Command{
	Run: askMain,
	Page: manual.Page{
		Summary: "ask all hosts at once: versions, facts, units, files",
		Text: []string{
			"Puts one question to all hosts of an inventory, and shows them by their answers. The agents answer without Python, in one round trip; a host without an agent gets one. Nothing is changed.",
			"A question names a package, or begins with package, kernel, fact, unit or file, and may go on with older than, newer than, at least, at most, is, is not, contains, is there or is missing. Several are joined by and. Versions are compared as the host's own package manager does it; a part that the question leaves out, such as the revision, does not count.",
			"Files and units are read as the user of the login; --become reads what only root may.",
		},
		Environment: cli.ConfigEnvironment, Files: cli.ConfigFiles,
		Exit: []manual.Item{
			{Term: "0", Text: "All hosts answered."},
			{Term: "2", Text: "The command line or the question is wrong."},
			{Term: "4", Text: "Some hosts did not answer, or could not tell."},
		},
		Examples: []manual.Item{
			{Term: "volant ask -i inventory 'openssl older than 3.0.16'", Text: "who still needs the update?"},
			{Term: "volant ask -i inventory 'runs kernel 6.1 and unit nginx is active'", Text: "two things at once"},
			{Term: "volant ask -i inventory --hosts 'openssl older than 3.0.16' > old", Text: "a list for the next run"},
			{Term: "volant playbook -i inventory --limit @old patch.yml", Text: "the next run"},
			{Term: "volant ask -i inventory -b 'file /etc/ssh/sshd_config'", Text: "is it the same everywhere?"},
		},
		See: []string{"volant adhoc", "volant playbook"},
	},
	Common: map[string][]string{
		"": {"--inventory", "--hosts", "--json", "--limit", "--become", "--user", "--verbose"},
	},
}
