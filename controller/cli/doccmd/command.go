// Package doccmd implements volant doc.
package doccmd

import (
	"volant/controller/cli"
	"volant/internal/manual"
	"volant/internal/py/argparse"
)

// Command is volant doc.
var Command = &cli.Command{
	Run: docMain,
	Page: manual.Page{
		Summary: "show module and plugin documentation with ansible-doc",
		Text: []string{
			"Runs the ansible-doc of the ansible-core that Volant uses, which need not be on PATH. Its output and exit code are those of this command. Use --playbook-dir to find modules in a playbook's library/ directory.",
		},
		Environment: cli.ConfigEnvironment, Files: cli.ConfigFiles, Exit: cli.PlainExit,
		Examples: []manual.Item{
			{Term: "volant doc copy", Text: "show a module's documentation"},
			{Term: "volant doc -s lineinfile", Text: "print a task snippet"},
			{Term: "volant doc -t lookup file", Text: "show a lookup plugin"},
			{Term: "volant doc -l ansible.builtin", Text: "list the modules of a collection"},
			{Term: "volant doc -t filter combine --json", Text: "print JSON"},
		},
		See: []string{"volant adhoc", "volant check"},
	},
	Common: map[string][]string{
		"": {"--list", "--snippet", "--type", "--json", "--playbook-dir"},
	},
	Grammar: &argparse.Parser{
		Options: cli.JoinOptions(cli.BaseOptions, cli.ModulePathOption, cli.BasedirOption,
			[]argparse.Option{
				{Names: []string{"-t", "--type"}, Choices: docTypes},
				{Names: []string{"-j", "--json"}, Kind: argparse.Flag},
				{Names: []string{"-r", "--roles-path"}, Metavar: "ROLES_PATH"},
				{Names: []string{"-e", "--entry-point"}, Metavar: "ENTRY_POINT", Group: 1},
				{Names: []string{"-s", "--snippet"}, Kind: argparse.Flag, Group: 1},
				{Names: []string{"-F", "--list_files"}, Kind: argparse.Flag, Group: 1},
				{Names: []string{"--list-files"}, Kind: argparse.Flag, Group: 1, Exact: true, Unlisted: true},
				{Names: []string{"-l", "--list"}, Kind: argparse.Flag, Group: 1},
				{Names: []string{"--metadata-dump"}, Kind: argparse.Flag, Group: 1},
				{Names: []string{"--no-fail-on-errors"}, Kind: argparse.Flag},
			}),
		Arguments: []argparse.Argument{{Name: "plugin", Nargs: '*'}},
	},
}

// docTypes are the kinds of things that have documentation.
var docTypes = []string{
	"become", "cache", "callback", "cliconf", "connection", "httpapi", "inventory", "lookup", "netconf", "shell", "vars",
	"module", "strategy", "test", "filter", "role", "keyword",
}
