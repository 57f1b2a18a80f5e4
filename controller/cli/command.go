package cli

import (
	"context"

	"volant/bootstrap"
	"volant/internal/manual"
	"volant/internal/py/argparse"
)

// App is the program that commands are a part of.
type App struct {
	Commands map[string]*Command // by name
	Release  string
	Agents   func() bootstrap.Binaries // the programs for hosts
	Chdir    func(dir string) error    // changes the directory of the process
}

// Command is a subcommand of volant.
type Command struct {
	Run    func(ctx context.Context, p *Process, args []string) error
	Hidden bool // only programs call it, so it has no page
	Page   manual.Page
	// Common lists the options that --help shows, the most used first. The key is an action of
	// the command, or "" for the command itself. Without an entry, all options are shown.
	Common map[string][]string
	// Grammar is the command line of the ansible-core command that this one replaces, or nil.
	// It has the options in the order of their usage; their help is in the command's struct.
	Grammar *argparse.Parser
	// Deprecated maps spellings of options that ansible-core deprecates to their replacements.
	Deprecated map[string]string
}

// Aliases are the names of ansible-core's commands.
var Aliases = map[string]string{
	"ansible-playbook": "playbook", "ansible": "adhoc", "ansible-inventory": "inventory",
	"ansible-vault": "vault", "ansible-config": "config", "ansible-doc": "doc", "ansible-pull": "pull", "ansible-console": "console",
}
