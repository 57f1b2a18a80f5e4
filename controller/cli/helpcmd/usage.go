// Package helpcmd implements the commands that describe the others: volant help, completion and
// manual.
package helpcmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"volant/controller/cli"
	"volant/controller/run"
	"volant/internal/manual"
)

// Usage is `volant --help`.
func Usage(w io.Writer, commands map[string]*cli.Command) {
	fmt.Fprint(w, `usage: volant COMMAND [OPTION...] [ARGUMENT...]

Runs Ansible playbooks through resident agents.

  volant playbook -i inventory site.yml       run a playbook
  volant adhoc all -i inventory -m ping       run one module on every host
  volant check .                              check a project for compatibility

Commands:
`)
	for _, group := range [][]string{
		{"playbook", "plan", "apply", "adhoc", "console", "pull", "ask", "check", "compare", "explain", "runs", "undo", "blame", "agent", "serve", "pipeline"},
		{"inventory", "vault", "config", "doc", "galaxy", "setup", "lock", "shims", "completion", "bench", "version"},
	} {
		for _, name := range group {
			summary := "show the version"
			if c := commands[name]; c != nil {
				summary = c.Page.Summary
			}
			fmt.Fprintf(w, "  %-12s %s\n", name, summary)
		}
		fmt.Fprintln(w)
	}
	fmt.Fprint(w, `Run "volant COMMAND --help" for common options. For all options, use --help-all
or the man page.
`)
}

// Help is `volant help [COMMAND]`.
func Help(_ context.Context, p *cli.Process, args []string) error {
	if len(args) == 0 {
		Usage(p.Stdout, p.App.Commands)
		return nil
	}
	sub := args[0]
	if s, ok := cli.Aliases[sub]; ok {
		sub = s
	}
	c, err := CommandPage(p, sub, "volant "+sub)
	if err != nil {
		fmt.Fprintf(p.Stderr, "volant: unknown command %q\n", args[0])
		Usage(p.Stderr, p.App.Commands)
		return &cli.Exit{Code: run.CodeUsage}
	}
	for _, word := range args[1:] {
		i := slices.IndexFunc(c.Children, func(ch *manual.Command) bool { return ch.Name == c.Name+" "+word })
		if i < 0 {
			fmt.Fprintf(p.Stderr, "volant: unknown command %q\n", strings.Join(args, " "))
			return &cli.Exit{Code: run.CodeUsage}
		}
		c = c.Children[i]
	}
	p.ShowHelp(p.Stdout, c)
	return nil
}
