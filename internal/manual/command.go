package manual

import (
	"io"
	"strings"

	"github.com/alecthomas/kong"
)

// Cmd is the hidden command `manual` of a program: it writes the program's man page.
type Cmd struct {
	Man string `required:"" help:"Write a man page into this directory." placeholder:"DIR"`
}

// Write does it. pages has the program's prose by the full names of commands.
func (c *Cmd) Write(k *kong.Kong, pages map[string]Page, release string) error {
	return Of(k.Model.Node, k.Model.Name, pages).WriteMan(c.Man, release)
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
