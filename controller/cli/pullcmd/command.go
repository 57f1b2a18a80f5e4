// Package pullcmd implements volant pull.
package pullcmd

import (
	"context"

	"volant/controller/cli"
	"volant/internal/manual"
	"volant/internal/py/argparse"
)

// Command returns volant pull. fullName looks up this machine's full name without the network.
func Command(fullName func(node string) (string, bool)) *cli.Command {
	return &cli.Command{
		Run: func(ctx context.Context, p *cli.Process, args []string) error {
			return pullMain(ctx, p, args, fullName)
		},
		Page: manual.Page{
			Summary: "fetch a repository and run its playbook on this machine, as ansible-pull does",
			Text: []string{
				"Fetches the repository with git, then runs a playbook of it on this machine, in the directory of the repository: its ansible.cfg counts. Options, texts and exit codes are those of ansible-pull. Fetching takes the program git, and no Python.",
				"The playbook is the one that is named, else HOST.yml with the full name of this host, HOST.yml with its short name, or local.yml.",
			},
			Environment: cli.ConfigEnvironment, Files: append([]manual.Item{{Term: "~/.ansible/pull/HOST/", Text: "Where the repository is checked out, unless --directory names another place."}}, cli.RunFiles...), Exit: cli.RunExit,
			Examples: []manual.Item{
				{Term: "volant pull -U https://git.example.com/infra.git", Text: "from cron or a timer"},
				{Term: "volant pull -U https://git.example.com/infra.git -C stable -o -s 300", Text: "only when the branch has moved, spread over five minutes"},
				{Term: "volant pull -U https://git.example.com/infra.git --report https://volant.example.com", Text: "and show the run on a server"},
			},
			See: []string{"volant playbook"},
		},
		Common: map[string][]string{
			"": {
				"--url", "--directory", "--checkout", "--only-if-changed", "--inventory", "--extra-vars", "--tags", "--check", "--diff", "--purge", "--sleep", "--report", "--verbose",
			},
		},
		Grammar: &argparse.Parser{
			Options: cli.JoinOptions(cli.BaseOptions, cli.ConnectGrammar, cli.VaultGrammar, cli.ExtraVarsOption,
				[]argparse.Option{
					{Names: []string{"-t", "--tags"}, Metavar: "TAGS"},
					{Names: []string{"--skip-tags"}, Metavar: "SKIP_TAGS"},
				},
				cli.InventoryOption, argparse.Option{Names: []string{"--list-hosts"}, Kind: argparse.Flag}, cli.LimitOption, cli.FlushOption, cli.ModulePathOption, cli.BecomeGrammar[3:],
				[]argparse.Option{
					{Names: []string{"--purge"}, Kind: argparse.Flag},
					{Names: []string{"-o", "--only-if-changed"}, Kind: argparse.Flag},
					{Names: []string{"-s", "--sleep"}, Metavar: "SLEEP"},
					{Names: []string{"-f", "--force"}, Kind: argparse.Flag},
					{Names: []string{"-d", "--directory"}, Metavar: "DEST"},
					{Names: []string{"-U", "--url"}, Metavar: "URL"},
					{Names: []string{"--full"}, Kind: argparse.Flag},
					{Names: []string{"-C", "--checkout"}, Metavar: "CHECKOUT"},
					{Names: []string{"--accept-host-key"}, Kind: argparse.Flag},
					{Names: []string{"-m", "--module-name"}, Metavar: "MODULE_NAME"},
					{Names: []string{"--verify-commit"}, Kind: argparse.Flag},
					{Names: []string{"--clean"}, Kind: argparse.Flag},
					{Names: []string{"--track-subs"}, Kind: argparse.Flag},
					{Names: []string{"--check"}, Kind: argparse.Flag},
					{Names: []string{"--diff"}, Kind: argparse.Flag},
				}),
			Arguments: []argparse.Argument{{Name: "playbook.yml", Nargs: '*'}},
		},
	}
}
