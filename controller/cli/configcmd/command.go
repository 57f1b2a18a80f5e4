// Package configcmd implements volant config.
package configcmd

import (
	"slices"

	"volant/controller/cli"
	"volant/internal/manual"
	"volant/internal/py/argparse"
)

// Command is volant config.
var Command = &cli.Command{
	Run: configMain,
	Page: manual.Page{
		Summary: "show the configuration, like ansible-config",
		Text: []string{
			"dump shows the value and origin of every setting. validate reports unknown keys in the configuration file, or unknown environment variables. list and init run the ansible-config of the ansible-core that Volant uses.",
		},
		Environment: append([]manual.Item{{Term: "PAGER", Text: "Pager for long output on a terminal."}}, cli.ConfigEnvironment...),
		Files:       cli.ConfigFiles, Exit: cli.PlainExit,
		Examples: []manual.Item{
			{Term: "volant config dump --only-changed", Text: "show the settings that differ from the defaults"},
			{Term: "volant config dump --type become sudo", Text: "show the options of one plugin"},
			{Term: "volant config init --disabled > ansible.cfg", Text: "create a file with all settings commented out"},
		},
	},
	Common: map[string][]string{
		"": {"--help"},
	},
	Grammar: &argparse.Parser{
		Options: cli.BaseOptions, CommandName: "action",
		Commands: []*argparse.Parser{
			configGrammar("list", format("json", "yaml")),
			configGrammar("dump", argparse.Option{Names: []string{"--only-changed", "--changed-only"}, Kind: argparse.Flag}, format("json", "yaml", "display")),
			configGrammar("view"),
			configGrammar("init", format("ini", "env", "vars"), argparse.Option{Names: []string{"--disabled"}, Kind: argparse.Flag}),
			configGrammar("validate", format("ini", "env")),
		},
	},
}

// configTypes are the kinds of plugins that have settings, after all and base.
var configTypes = []string{
	"all", "base", "become", "cache", "callback", "cliconf", "connection", "httpapi", "inventory", "lookup", "netconf", "shell", "vars",
}

func format(choices ...string) argparse.Option {
	return argparse.Option{Names: []string{"--format", "-f"}, Choices: choices}
}

func configGrammar(name string, more ...argparse.Option) *argparse.Parser {
	return &argparse.Parser{
		Prog: name, Arguments: []argparse.Argument{{Name: "args", Nargs: '*'}},
		Options: slices.Concat([]argparse.Option{
			cli.HelpOption, cli.VerbosityOption,
			{Names: []string{"-c", "--config"}, Metavar: "CONFIG_FILE"},
			{Names: []string{"-t", "--type"}, Choices: configTypes},
		}, more),
	}
}
