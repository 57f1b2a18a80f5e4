package helpcmd

import (
	"volant/controller/cli"
	"volant/internal/manual"
)

// programPage is the page of volant itself.
var programPage = manual.Page{
	Summary: "run Ansible playbooks through resident agents",
	Text: []string{
		"Volant runs the Ansible playbooks, roles and inventories people already have, unchanged. SSH installs an agent and renews its lease now and then; otherwise the controller talks to it over one QUIC connection, and the agent runs modules natively or in a warm Python.",
		"A link named as one of ansible-core's commands, such as ansible-playbook, does as that command; volant shims writes these links.",
	},
	Environment: cli.ConfigEnvironment, Files: cli.RunFiles, Exit: cli.RunExit,
}

// CompletionCommand is volant completion.
var CompletionCommand = &cli.Command{
	Run: completionMain,
	Page: manual.Page{
		Summary: "write completions for a shell",
		Text:    []string{"Writes a script that teaches bash, zsh or fish the commands and options of volant and of the links that volant shims writes."},
		Exit:    cli.PlainExit[:3],
		Examples: []manual.Item{
			{Term: `source <(volant completion bash)`, Text: "bash, for this session; in ~/.bashrc for all"},
			{Term: `volant completion zsh > "${fpath[1]}/_volant"`, Text: "zsh"},
			{Term: `volant completion fish > ~/.config/fish/completions/volant.fish`, Text: "fish"},
		},
	},
}

// ManualCommand is volant manual, which installers call.
var ManualCommand = &cli.Command{Run: manualMain, Hidden: true}
