package manual

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// Short writes what fits a screen: how the command is called and what people do with it most.
// common names the options to show, as "--limit"; nil shows all.
func (c *Command) Short(w io.Writer, width int, common []string) {
	width = columns(width)
	usage := c.Usage
	if len(usage) > 2 && len(c.Children) > 0 {
		usage = []string{c.Name + " COMMAND [OPTION...] [ARGUMENT...]"}
	}
	(&Command{Usage: usage}).WriteUsage(w)
	fmt.Fprintln(w)
	para(w, UpperFirst(c.Summary)+".", 0, width)
	if c.action.Text != "" {
		fmt.Fprintln(w)
		para(w, c.action.Text, 0, width)
	}
	if len(c.Examples) > 0 {
		fmt.Fprint(w, "\nExamples:\n")
		for _, e := range c.Examples[:min(len(c.Examples), 4)] {
			item(w, Item{e.Term, e.Text}, width)
		}
	}
	if len(c.Children) > 0 {
		c.listChildren(w, width)
	}
	items(w, "Arguments", c.Args, width)
	var list []Item
	for _, g := range c.Groups {
		for _, o := range g.Options {
			if common == nil || slices.ContainsFunc(common, o.is) {
				text, _, _ := strings.Cut(o.Text, ". ")
				list = append(list, Item{o.Spelling, strings.TrimSuffix(text, ".") + "."})
			}
		}
	}
	if common != nil { // in the order that is given
		slices.SortStableFunc(list, func(a, b Item) int { return place(common, a.Term) - place(common, b.Term) })
		items(w, "Common options", list, width)
	} else {
		items(w, "Options", list, width)
	}
}

// is tells whether the option has that name.
func (o Option) is(name string) bool {
	return slices.ContainsFunc(strings.Split(strings.TrimSpace(o.Spelling), ", "), func(s string) bool {
		s, _, _ = strings.Cut(strings.Replace(s, "[no-]", "", 1), "=")
		return s == name
	})
}

func place(common []string, spelling string) int {
	return slices.IndexFunc(common, Option{Spelling: spelling}.is)
}

// About is what is said of an option, "" when there is none of that name.
func (c *Command) About(name string) string {
	for _, g := range c.Groups {
		for _, o := range g.Options {
			if o.is(name) {
				text, _, _ := strings.Cut(o.Text, " Alias: --")
				return text
			}
		}
	}
	return ""
}

// List writes terms with what they mean, as --help does.
func List(w io.Writer, title string, list []Item, width int) {
	items(w, title, list, max(width, leftColumn+narrow/2))
}
