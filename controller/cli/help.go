package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"volant/internal/manual"
	"volant/internal/py/argparse"
)

// allHelp turns --help-all, which ansible-core's commands do not have, into --help.
func (p *Process) allHelp(args []string) []string {
	end := slices.Index(args, "--")
	if end < 0 {
		end = len(args)
	}
	i := slices.Index(args[:end], "--help-all")
	if i < 0 || !strings.HasPrefix(p.Name, "volant") {
		return args
	}
	p.helpAll = true
	return slices.Replace(slices.Clone(args), i, i+1, "--help")
}

// ShowHelp shows the short help of our commands. Under the names of ansible-core's, it
// has the form and the options that those have.
func (p *Process) ShowHelp(w io.Writer, c *manual.Command) {
	switch {
	case p.helpAll:
		c.Help(w, p.width)
	case p.Grammar != nil && !strings.HasPrefix(c.Name, "volant"):
		p.referenceHelp(w, c)
	default:
		words := strings.Fields(c.Name)
		c.Short(w, p.width, p.App.Commands[words[1]].Common[strings.Join(words[2:], " ")])
		page := strings.Join(words[:2], "-") // a command's page has its subcommands
		more := " --help-all"
		if c.Actions != nil {
			more = " ACTION --help"
		}
		fmt.Fprintf(w, "\nMore: %s%s, man %s\n", c.Name, more, page)
	}
}

// referenceHelp writes help as Python's argparse lays it out.
func (p *Process) referenceHelp(w io.Writer, c *manual.Command) {
	g := *p.Grammar
	for _, sub := range g.Commands {
		if strings.HasSuffix(c.Name, " "+sub.Prog) {
			g = *sub
			g.Prog = c.Name
		}
	}
	g.WriteUsage(w, p.columns())
	summary, _, _ := strings.Cut(c.Summary, ", like ansible")
	fmt.Fprintf(w, "\n%s.\n", manual.UpperFirst(summary))
	var arguments, options []manual.Item
	for _, a := range g.Arguments {
		text := ""
		if len(c.Args) > 0 {
			text = c.Args[0].Text
		}
		arguments = append(arguments, manual.Item{Term: a.Name, Text: text})
	}
	for _, sub := range g.Commands {
		i := slices.IndexFunc(c.Children, func(ch *manual.Command) bool { return ch.Name == c.Name+" "+sub.Prog })
		if i >= 0 {
			arguments = append(arguments, manual.Item{Term: sub.Prog, Text: manual.UpperFirst(c.Children[i].Summary) + "."})
		}
	}
	for _, o := range g.Options {
		if o.Unlisted {
			continue
		}
		names := slices.Clone(o.Names)
		if o.Kind == argparse.Value {
			for i := range names {
				names[i] += " " + o.Argument()
			}
		}
		options = append(options, manual.Item{Term: strings.Join(names, ", "), Text: c.About(o.Names[0])})
	}
	manual.List(w, "positional arguments", arguments, p.columns())
	manual.List(w, "options", options, p.columns())
	fmt.Fprintf(w, "\nThis command is provided by Volant. For its additional options, run: volant %s --help-all\n", p.Command)
}

// help prints what --help shows.
func (p *Process) help(_ kong.HelpOptions, ctx *kong.Context) error {
	node, name := ctx.Model.Node, p.Name
	if sel := ctx.Selected(); sel != nil {
		node, name = sel, strings.Join(strings.Fields(sel.FullPath()), " ")
	}
	c := manual.Of(node, name, map[string]manual.Page{p.Name: p.App.Commands[p.Command].Page})
	c, _ = c.Find(arguments(ctx))
	p.ShowHelp(ctx.Stdout, c)
	return nil
}
