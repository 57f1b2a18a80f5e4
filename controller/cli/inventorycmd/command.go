// Package inventorycmd implements volant inventory.
package inventorycmd

import (
	"volant/controller/cli"
	"volant/internal/manual"
	"volant/internal/py/argparse"
)

// Command is volant inventory.
var Command = &cli.Command{
	Run: inventoryMain,
	Page: manual.Page{
		Summary: "show the inventory, like ansible-inventory",
		Text: []string{
			"Shows the hosts, groups and variables that the other commands load from inventory files, directories, scripts, plugins, group_vars and host_vars.",
		},
		Environment: cli.ConfigEnvironment, Files: cli.ConfigFiles,
		Exit: append(append([]manual.Item{}, cli.PlainExit[:3]...), manual.Item{Term: "4", Text: "The inventory could not be parsed."}, cli.PlainExit[3]),
		Examples: []manual.Item{
			{Term: "volant inventory -i inventory --graph --vars", Text: "show the group tree with variables"},
			{Term: "volant inventory -i inventory --host web1 -y", Text: "show one host's variables as YAML"},
			{Term: "volant inventory -i inventory --list --export --output all.json", Text: "export the whole inventory to a file"},
		},
		See: []string{"volant playbook"},
	},
	Common: map[string][]string{
		"": {"--inventory", "--graph", "--list", "--host", "--vars", "--yaml", "--limit", "--output"},
	},
	Grammar: &argparse.Parser{
		Options: cli.JoinOptions(cli.BaseOptions, cli.InventoryOption, cli.LimitOption, cli.FlushOption, cli.VaultGrammar, cli.BasedirOption, cli.ExtraVarsOption,
			[]argparse.Option{
				{Names: []string{"--list-hosts"}, Kind: argparse.Refused, Unlisted: true},
				{Names: []string{"--list"}, Kind: argparse.Flag},
				{Names: []string{"--host"}, Metavar: "HOST"},
				{Names: []string{"--graph"}, Kind: argparse.Flag},
				{Names: []string{"-y", "--yaml"}, Kind: argparse.Flag},
				{Names: []string{"--toml"}, Kind: argparse.Flag},
				{Names: []string{"--vars"}, Kind: argparse.Flag},
				{Names: []string{"--export"}, Kind: argparse.Flag},
				{Names: []string{"--output"}, Metavar: "OUTPUT_FILE"},
			}),
		Arguments: []argparse.Argument{{Name: "group", Nargs: '?'}},
	},
	Deprecated: map[string]string{"--inventory-file": "-i or --inventory"},
}
