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
			Summary: "run a playbook from a repository locally, like ansible-pull",
			Text: []string{
				"Fetches a repository and runs one of its playbooks on this machine. The playbook runs in the checkout, so the repository's ansible.cfg applies. Options, messages and exit codes match ansible-pull. Fetching requires git, but not Python.",
				"If no playbook is given, Volant uses the first that exists: HOST.yml with this host's fully qualified name, HOST.yml with its short name, or local.yml.",
			},
			Environment: cli.ConfigEnvironment, Files: append([]manual.Item{{Term: "~/.ansible/pull/HOST/", Text: "Default checkout directory. See --directory."}}, cli.RunFiles...), Exit: cli.RunExit,
			Examples: []manual.Item{
				{Term: "volant pull -U https://git.example.com/infra.git", Text: "fetch and run, for example from cron"},
				{Term: "volant pull -U https://git.example.com/infra.git -C stable -o -s 300", Text: "run only if the branch has changed, after a random delay of up to five minutes"},
				{Term: "volant pull -U https://git.example.com/infra.git --report https://volant.example.com", Text: "report the run to a server"},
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
