package manual

import (
	"io"
	"strings"

	"github.com/alecthomas/kong"
)

// Cmd is the hidden command `manual` of a program: it writes the program's
// part of docs/reference/commands.md, or its man page.
type Cmd struct {
	Man string `help:"Write a man page into this directory." placeholder:"DIR"`
}

// Write does it. pages has the program's prose by the full names of commands.
func (c *Cmd) Write(w io.Writer, k *kong.Kong, pages map[string]Page, release string) error {
	top := Of(k.Model.Node, k.Model.Name, pages)
	if c.Man != "" {
		return top.WriteMan(c.Man, release)
	}
	top.Markdown(w, 2)
	return nil
}

// Text is the program's part of docs/reference/commands.md.
func Text(k *kong.Kong, pages map[string]Page) string {
	var b strings.Builder
	Of(k.Model.Node, k.Model.Name, pages).Markdown(&b, 2)
	return b.String()
}

// Printer prints --help as the pages have it.
func Printer(pages map[string]Page) kong.HelpPrinter {
	return printer(pages, func(c *Command, w io.Writer) { c.Help(w, 0) })
}

// ShortPrinter prints a --help that fits a screen, and names the man page that has the
// rest.
func ShortPrinter(pages map[string]Page, page string) kong.HelpPrinter {
	return printer(pages, func(c *Command, w io.Writer) {
		c.Short(w, 0, nil)
		_, _ = io.WriteString(w, "\nMore: man "+page+"\n")
	})
}

func printer(pages map[string]Page, print func(*Command, io.Writer)) kong.HelpPrinter {
	return func(opt kong.HelpOptions, ctx *kong.Context) error {
		node, name := ctx.Model.Node, ctx.Model.Name
		if sel := ctx.Selected(); sel != nil {
			node, name = sel, strings.Join(strings.Fields(sel.FullPath()), " ")
		}
		c := Of(node, name, pages)
		if opt.Summary {
			c.WriteUsage(ctx.Stdout)
			return nil
		}
		print(c, ctx.Stdout)
		return nil
	}
}
