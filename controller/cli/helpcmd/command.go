package helpcmd

import (
	"volant/controller/cli"
	"volant/internal/manual"
)

// programPage is the page of volant itself.
var programPage = manual.Page{
	Summary: "run Ansible playbooks through resident agents",
	Text: []string{
		"Volant runs existing Ansible playbooks, roles and inventories unchanged. It uses SSH to install an agent on each host and to renew the controller's enrollment. All other traffic uses one QUIC connection to the agent, which runs modules natively or in a persistent Python process.",
		"When invoked through a symbolic link with the name of an ansible-core command, such as ansible-playbook, Volant behaves like that command. volant shims creates these links.",
	},
	Environment: cli.ConfigEnvironment, Files: cli.RunFiles, Exit: cli.RunExit,
}

// CompletionCommand is volant completion.
var CompletionCommand = &cli.Command{
	Run: completionMain,
	Page: manual.Page{
		Summary: "generate a shell completion script",
		Text:    []string{"Prints a bash, zsh or fish completion script for volant and for the links that volant shims creates."},
		Exit:    cli.PlainExit[:3],
		Examples: []manual.Item{
			{Term: `source <(volant completion bash)`, Text: "enable completion in bash; add to ~/.bashrc to make it permanent"},
			{Term: `volant completion zsh > "${fpath[1]}/_volant"`, Text: "install completion for zsh"},
			{Term: `volant completion fish > ~/.config/fish/completions/volant.fish`, Text: "install completion for fish"},
		},
	},
}

// ManualCommand is volant manual.
var ManualCommand = &cli.Command{
	Run: manualMain,
	Page: manual.Page{
		Summary: "show where the manual is",
		Text:    []string{"Prints the address of the installed copy."},
		Exit:    cli.PlainExit[:3],
		Examples: []manual.Item{
			{Term: `xdg-open "$(volant manual)"`, Text: "open it in a browser"},
		},
	},
}
