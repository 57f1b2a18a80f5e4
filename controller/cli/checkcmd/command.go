// Package checkcmd implements volant check.
package checkcmd

import (
	"volant/controller/cli"
	"volant/internal/manual"
)

// Command is volant check.
var Command = &cli.Command{
	Run: checkMain,
	Page: manual.Page{
		Summary: "say whether a project will run here",
		Text: []string{
			"Loads every playbook of a directory (or the playbooks named) with its roles and includes, without connecting to anything, and reports what would keep it from running: files that do not load, names that stand for nothing, missing roles and collections, Python plugins of kinds that Volant does not load, conditions that are no booleans, and, per module, how it will run: by native code, by Python, or on the controller.",
			"The inventory is not needed. What depends on values known at run time only is not judged.",
		},
		Environment: cli.ConfigEnvironment, Files: cli.ConfigFiles,
		Exit: []manual.Item{
			{Term: "0", Text: "Everything will run, warnings aside."},
			{Term: "2", Text: "The command line is wrong."},
			{Term: "4", Text: "Something cannot run, or does not load."},
			{Term: "5", Text: "The directory has no playbook and no role, or the configuration is invalid."},
		},
		Examples: []manual.Item{
			{Term: "volant check .", Text: "the project of the current directory"},
			{Term: "volant check --json ~/infra | jq .problems", Text: "for a program"},
			{Term: "volant check site.yml upgrade.yml", Text: "some playbooks only"},
		},
		See: []string{"volant playbook", "volant setup"},
	},
	Common: map[string][]string{
		"": {"--json"},
	},
}
