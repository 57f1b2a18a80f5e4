package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"volant/internal/manual"
)

// names are the commands for users, sorted.
func names(commands map[string]*command) []string {
	var out []string
	for _, name := range slices.Sorted(maps.Keys(commands)) {
		if !commands[name].Hidden {
			out = append(out, "volant "+name)
		}
	}
	return out
}

// errDescribed ends a command whose options were asked for.
var errDescribed = errors.New("described")

// commandPage is everything there is to say of a command, called by that name.
func commandPage(p *process, sub, name string) (*manual.Command, error) {
	do := p.app.Commands[sub]
	if do == nil || do.Hidden {
		return nil, fmt.Errorf("there is no command %q", sub)
	}
	var c *manual.Command
	q := &process{app: p.app, name: name, describe: func(options any) error {
		k, err := kong.New(options, kong.Name(name))
		if err != nil {
			return err
		}
		c = manual.Of(k.Model.Node, name, map[string]manual.Page{name: do.Page})
		return errDescribed
	}}
	if err := do.Run(context.Background(), q, nil); !errors.Is(err, errDescribed) {
		return nil, fmt.Errorf("describing %s: %w", sub, err)
	}
	return c, nil
}

// manualMain writes the man pages.
func manualMain(_ context.Context, p *process, args []string) error {
	var opt struct {
		Man string `required:"" help:"Write man pages into this directory."`
	}
	if err := parse(p, &opt, "Write the manual.", args); err != nil {
		return err
	}
	if err := topPage(p.app.Commands).WriteMan(opt.Man, p.app.Release); err != nil {
		return err
	}
	for _, n := range names(p.app.Commands) {
		c, err := commandPage(p, strings.TrimPrefix(n, "volant "), n)
		if err != nil {
			return err
		}
		if err := c.WriteMan(opt.Man, p.app.Release); err != nil {
			return err
		}
	}
	return nil
}

// topPage is the page of volant itself.
func topPage(commands map[string]*command) *manual.Command {
	c := &manual.Command{Name: "volant", Usage: []string{"volant COMMAND [OPTION...] [ARGUMENT...]", "volant help [COMMAND]", "volant version"}, Page: programPage}
	for _, n := range names(commands) {
		sub := strings.TrimPrefix(n, "volant ")
		c.Args = append(c.Args, manual.Item{Term: sub, Text: upper(commands[sub].Page.Summary) + "."})
		c.See = append(c.See, n)
	}
	return c
}
