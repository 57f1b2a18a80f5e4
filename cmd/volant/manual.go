package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"volant/controller/run"
	"volant/internal/manual"
)

// names are the commands for users, sorted.
func names() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(pages)), func(n string) bool { return n == "volant" || strings.Count(n, " ") > 1 })
}

// errDescribed ends a command whose options were asked for.
var errDescribed = errors.New("described")

// commandPage is everything there is to say of a command, called by that name.
func (p *process) commandPage(sub, name string) (*manual.Command, error) {
	do := p.lookupCommand(sub)
	if do == nil || hidden[sub] {
		return nil, fmt.Errorf("there is no command %q", sub)
	}
	var c *manual.Command
	q := &process{name: name, describe: func(options any) error {
		k, err := kong.New(options, kong.Name(name))
		if err != nil {
			return err
		}
		c = manual.Of(k.Model.Node, name, pagesOf(sub, name))
		return errDescribed
	}}
	if err := do(context.Background(), q, nil); !errors.Is(err, errDescribed) {
		return nil, fmt.Errorf("describing %s: %w", sub, err)
	}
	return c, nil
}

// pagesOf is the prose as it is found when the command is called by that name.
func pagesOf(sub, name string) map[string]manual.Page {
	out := map[string]manual.Page{}
	for n, page := range pages {
		if below, ok := strings.CutPrefix(n, "volant "+sub); ok && (below == "" || below[0] == ' ') {
			out[name+below] = page
		}
	}
	return out
}

// help prints what --help shows, or the usage line alone for an error.
func (p *process) help(opt kong.HelpOptions, ctx *kong.Context) error {
	node, name := ctx.Model.Node, p.name
	if sel := ctx.Selected(); sel != nil {
		for n := sel; n != nil && n.Type == kong.CommandNode; n = n.Parent {
			node = sel
		}
		name = strings.Join(strings.Fields(sel.FullPath()), " ")
	}
	c := manual.Of(node, name, pagesOf(p.command, p.name))
	if opt.Summary {
		c.WriteUsage(ctx.Stdout)
		return nil
	}
	p.showHelp(ctx.Stdout, c)
	return nil
}

// helpMain is `volant help [COMMAND]`.
func helpMain(_ context.Context, p *process, args []string) error {
	if len(args) == 0 {
		usage(p.stdout)
		return nil
	}
	sub := args[0]
	if s, ok := aliases[sub]; ok {
		sub = s
	}
	c, err := p.commandPage(sub, "volant "+sub)
	if err != nil {
		fmt.Fprintf(p.stderr, "volant: there is no command %q\n", args[0])
		usage(p.stderr)
		return &exit{code: run.CodeUsage}
	}
	for _, word := range args[1:] {
		i := slices.IndexFunc(c.Children, func(ch *manual.Command) bool { return ch.Name == c.Name+" "+word })
		if i < 0 {
			fmt.Fprintf(p.stderr, "volant: there is no command %q\n", strings.Join(args, " "))
			return &exit{code: run.CodeUsage}
		}
		c = c.Children[i]
	}
	p.showHelp(p.stdout, c)
	return nil
}

// manualMain writes the man pages.
func manualMain(_ context.Context, p *process, args []string) error {
	var opt struct {
		Man string `required:"" help:"Write man pages into this directory."`
	}
	if err := parse(p, &opt, "Write the manual.", args); err != nil {
		return err
	}
	if err := topPage().WriteMan(opt.Man, release()); err != nil {
		return err
	}
	for _, n := range names() {
		c, err := p.commandPage(strings.TrimPrefix(n, "volant "), n)
		if err != nil {
			return err
		}
		if err := c.WriteMan(opt.Man, release()); err != nil {
			return err
		}
	}
	return nil
}

// topPage is the page of volant itself.
func topPage() *manual.Command {
	c := &manual.Command{Name: "volant", Usage: []string{"volant COMMAND [OPTION...] [ARGUMENT...]", "volant help [COMMAND]", "volant version"}, Page: pages["volant"]}
	for _, n := range names() {
		c.Args = append(c.Args, manual.Item{Term: strings.TrimPrefix(n, "volant "), Text: upper(pages[n].Summary) + "."})
		c.See = append(c.See, n)
	}
	return c
}

func upper(s string) string { return strings.ToUpper(s[:1]) + s[1:] }
