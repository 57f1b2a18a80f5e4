// Package playbookcmd implements volant playbook, adhoc and console, the commands that run tasks.
// Each has its options in the file of its name.
package playbookcmd

import (
	"volant/controller/cli"
	"volant/internal/manual"
	"volant/internal/py/argparse"
)

// Command is volant playbook.
var Command = &cli.Command{
	Run: playbookMain,
	Page: manual.Page{
		Summary: "run playbooks, as ansible-playbook does",
		Text: []string{
			"Runs the plays of the playbooks on the hosts of an inventory. Options, output, recap and exit codes are those of ansible-playbook.",
			"Before the first connection every statement that cannot run here is named and the run is refused, so that nothing is left half-done; --unsupported=warn lets it go on. --syntax-check and the listings do not look for that.",
			"A host that has no agent gets one over SSH; a host whose agent lives is not logged in to. VOLANT_AGENT=transient ends the agent with the run, and VOLANT_AGENT=none puts none on hosts: ansible-core runs the tasks, as it does for a host that cannot run an agent. The first interrupt cancels what runs and ends with code 99, the second ends at once.",
			"A run is written down as it goes, sealed with the controller's key. One whose controller was killed, interrupted or switched off goes on with --resume RUN where it stood, with its variables, loops, handlers and counts: what was done is not done again, what was running on the hosts is collected, and what may or may not have completed is reported as such. Ctrl-C, and a signal such as timeout sends, end the tasks that run; --resume runs these again. It is refused when a file it read or the hosts of a play are not what they were; passwords are asked for again.",
		},
		Environment: cli.ConfigEnvironment, Files: cli.RunFiles, Exit: cli.RunExit,
		Examples: []manual.Item{
			{Term: "volant playbook -i inventory site.yml", Text: "run a playbook"},
			{Term: "volant playbook --resume last", Text: "go on with the run that was broken off last"},
			{Term: "volant playbook -i inventory site.yml --check --diff --limit 'web:!web3'", Text: "show what would change on some hosts"},
			{Term: "volant playbook -i inventory site.yml --tags config -e version=1.4 -e @secrets.yml", Text: "some tasks only, with variables"},
			{Term: "volant playbook -i inventory site.yml --list-tasks", Text: "what would run"},
			{Term: "volant playbook -i inventory site.yml --metrics-file /var/lib/node_exporter/volant.prom", Text: "leave metrics for a collector"},
		},
		See: []string{"volant adhoc", "volant check", "volant inventory", "volant vault"},
	},
	Common: map[string][]string{
		"": {
			"--inventory", "--limit", "--tags", "--extra-vars", "--check", "--diff", "--become", "--ask-become-pass", "--ask-vault-password",
			"--user", "--forks", "--resume", "--verbose",
		},
	},
	Grammar: &argparse.Parser{
		Options: cli.JoinOptions(cli.BaseOptions, cli.ConnectGrammar,
			argparse.Option{Names: []string{"--force-handlers"}, Kind: argparse.Flag},
			cli.BecomeGrammar,
			argparse.Option{Names: []string{"-t", "--tags"}, Metavar: "TAGS"},
			argparse.Option{Names: []string{"--skip-tags"}, Metavar: "SKIP_TAGS"},
			cli.CheckGrammar, cli.InventoryGrammar, cli.ExtraVarsOption, cli.VaultGrammar, cli.ForksOption, cli.ModulePathOption,
			[]argparse.Option{
				{Names: []string{"--syntax-check"}, Kind: argparse.Flag},
				{Names: []string{"--list-tasks"}, Kind: argparse.Flag},
				{Names: []string{"--list-tags"}, Kind: argparse.Flag},
				{Names: []string{"--step"}, Kind: argparse.Flag},
				{Names: []string{"--start-at-task"}, Metavar: "START_AT_TASK"},
			}),
		Arguments: []argparse.Argument{{Name: "playbook", Nargs: '+'}},
	},
	Deprecated: map[string]string{"--inventory-file": "-i or --inventory"},
}

// AdhocCommand is volant adhoc.
var AdhocCommand = &cli.Command{
	Run: adhocMain,
	Page: manual.Page{
		Summary: "run one task, as ansible does",
		Text: []string{
			"Runs one module or action on the hosts that a pattern matches, and shows each host's result.",
		},
		Environment: cli.ConfigEnvironment, Files: cli.RunFiles, Exit: cli.RunExit,
		Examples: []manual.Item{
			{Term: "volant adhoc all -i inventory -m ping", Text: "is every host there?"},
			{Term: "volant adhoc web -i inventory -b -m service -a 'name=nginx state=restarted'", Text: "restart a service as root"},
			{Term: "volant adhoc all -i inventory -a 'uptime' -o", Text: "a command, one line of output a host"},
			{Term: "volant adhoc localhost -m debug -a 'msg={{ 6 * 7 }}'", Text: "try a template"},
		},
		See: []string{"volant playbook", "volant doc"},
	},
	Common: map[string][]string{
		"": {
			"--inventory", "--module-name", "--args", "--become", "--limit", "--one-line", "--check", "--ask-become-pass", "--user", "--forks", "--verbose",
		},
	},
	Grammar: &argparse.Parser{
		Options: cli.JoinOptions(cli.BaseOptions, cli.BecomeGrammar, cli.InventoryGrammar,
			[]argparse.Option{
				{Names: []string{"-P", "--poll"}, Metavar: "POLL_INTERVAL", Int: true},
				{Names: []string{"-B", "--background"}, Metavar: "SECONDS", Int: true},
				{Names: []string{"-o", "--one-line"}, Kind: argparse.Flag},
				{Names: []string{"-t", "--tree"}, Metavar: "TREE"},
			},
			cli.ConnectGrammar, cli.CheckGrammar, cli.ExtraVarsOption, cli.VaultGrammar, cli.ForksOption, cli.ModulePathOption, cli.BasedirOption,
			[]argparse.Option{
				{Names: []string{"--task-timeout"}, Metavar: "TASK_TIMEOUT", Int: true},
				{Names: []string{"-a", "--args"}, Metavar: "MODULE_ARGS"},
				{Names: []string{"-m", "--module-name"}, Metavar: "MODULE_NAME"},
			}),
		Arguments: []argparse.Argument{{Name: "pattern"}},
	},
	Deprecated: map[string]string{
		"--inventory-file": "-i or --inventory",
		"-o":               "callback configuration to enable the oneline callback", "--one-line": "callback configuration to enable the oneline callback",
		"-t": "callback configuration to enable the tree callback", "--tree": "callback configuration to enable the tree callback",
	},
}

// ConsoleCommand is volant console.
var ConsoleCommand = &cli.Command{
	Run: consoleMain,
	Page: manual.Page{
		Summary: "run one task after another, as ansible-console does",
		Text: []string{
			"Reads commands from the terminal or from standard input, and runs each on the hosts that the last cd chose: a module with its arguments, or a command line for the hosts' shell. The inventory is read and passwords are asked for once. help lists the commands of the console, such as cd, list, become, check and forks.",
			"The first interrupt ends the task that runs and not the console. Each task is on record as one of volant adhoc.",
		},
		Environment: cli.ConfigEnvironment, Files: cli.RunFiles, Exit: []manual.Item{{Term: "0", Text: "The console was left, however its tasks ended."}, cli.RunExit[1], cli.PlainExit[2], cli.RunExit[3], cli.RunExit[4]},
		Examples: []manual.Item{
			{Term: "volant console -i inventory web", Text: "begin with a group"},
			{Term: "echo 'service name=nginx state=restarted' | volant console -i inventory -b web", Text: "from a pipe"},
		},
		See: []string{"volant adhoc"},
	},
	Common: map[string][]string{
		"": {"--inventory", "--limit", "--become", "--ask-become-pass", "--check", "--diff", "--user", "--forks", "--verbose"},
	},
	Grammar: &argparse.Parser{
		Options: cli.JoinOptions(cli.BaseOptions, cli.BecomeGrammar, cli.InventoryGrammar, cli.ConnectGrammar, cli.CheckGrammar, cli.VaultGrammar, cli.ForksOption, cli.ModulePathOption, cli.BasedirOption, cli.ExtraVarsOption,
			[]argparse.Option{
				{Names: []string{"--task-timeout"}, Metavar: "TASK_TIMEOUT", Int: true},
				{Names: []string{"--step"}, Kind: argparse.Flag},
			}),
		Arguments: []argparse.Argument{{Name: "pattern", Nargs: '?'}},
	},
}
