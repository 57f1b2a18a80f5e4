package helpcmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"volant/controller/cli"
	"volant/controller/server/web/docsite"
	"volant/internal/manual"
)

// CommandNames are the commands for users, sorted.
func CommandNames(commands map[string]*cli.Command) []string {
	var out []string
	for _, name := range slices.Sorted(maps.Keys(commands)) {
		if !commands[name].Hidden {
			out = append(out, "volant "+name)
		}
	}
	return out
}

// errDescribed ends a command that was only asked to describe its options.
var errDescribed = errors.New("described")

// CommandPage returns the full help page of the command with that name.
func CommandPage(p *cli.Process, sub, name string) (*manual.Command, error) {
	do := p.App.Commands[sub]
	if do == nil || do.Hidden {
		return nil, fmt.Errorf("unknown command %q", sub)
	}
	var c *manual.Command
	q := &cli.Process{App: p.App, Name: name, Describe: func(options any) error {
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

// printSite prints the address of the site that is installed with this program.
func printSite(p *cli.Process) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	dir := docsite.Find(docsite.Dirs(program))
	if dir == "" {
		return cli.PlainError("The manual is not installed with this program. Packages include it; in a checkout, run `make docs`.")
	}
	address := url.URL{Scheme: "file", Path: filepath.Join(dir, "index.html")}
	_, err = fmt.Fprintln(p.Stdout, address.String())
	return err
}

// manualMain prints the address of the manual, or writes the man pages.
func manualMain(_ context.Context, p *cli.Process, args []string) error {
	var opt struct {
		Man *string `placeholder:"DIR" help:"Write man pages into this directory instead."`
	}
	if err := cli.Parse(p, &opt, "Show where the manual is.", args); err != nil {
		return err
	}
	if opt.Man == nil {
		return printSite(p)
	}
	if *opt.Man == "" {
		return cli.UsageError("--man requires the name of a directory")
	}
	if err := TopPage(p.App.Commands).WriteMan(*opt.Man, p.App.Release); err != nil {
		return err
	}
	for _, n := range CommandNames(p.App.Commands) {
		c, err := CommandPage(p, strings.TrimPrefix(n, "volant "), n)
		if err != nil {
			return err
		}
		if err := c.WriteMan(*opt.Man, p.App.Release); err != nil {
			return err
		}
	}
	return nil
}

// TopPage is the page of volant itself.
func TopPage(commands map[string]*cli.Command) *manual.Command {
	c := &manual.Command{Name: "volant", Usage: []string{"volant COMMAND [OPTION...] [ARGUMENT...]", "volant help [COMMAND]", "volant version"}, Page: programPage}
	for _, n := range CommandNames(commands) {
		sub := strings.TrimPrefix(n, "volant ")
		c.Args = append(c.Args, manual.Item{Term: sub, Text: manual.UpperFirst(commands[sub].Page.Summary) + "."})
		c.See = append(c.See, n)
	}
	return c
}
