// Package manualtest writes the generated parts of the documents. Only tests use it, so it is
// in no program.
package manualtest

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"volant/internal/manual"
)

// Markdown writes the command's part of docs/reference/commands.md, with a heading of
// that level.
func Markdown(w io.Writer, c *manual.Command, level int) {
	fmt.Fprintf(w, "%s %s\n\n%s.\n", strings.Repeat("#", level), c.Name, manual.UpperFirst(c.Summary))
	if len(c.Children) == 0 || level == 2 {
		fmt.Fprintf(w, "\n    %s\n", strings.Join(c.Usage, "\n    "))
	}
	for _, t := range c.Text {
		fmt.Fprintf(w, "\n%s\n", escapeCell(t))
	}
	rows(w, "argument", "", c.Args)
	for _, g := range c.Groups {
		var list []manual.Item
		for _, o := range g.Options {
			if o.Spelling = strings.TrimSpace(o.Spelling); o.Spelling != "-h, --help" || len(c.Children) == 0 && level == 2 {
				list = append(list, manual.Item{Term: o.Spelling, Text: o.Text})
			}
		}
		title := ""
		if g.Title != "Options" {
			title = g.Title
		}
		rows(w, "option", title, list)
	}
	rows(w, "variable", "", c.Environment)
	rows(w, "file", "", c.Files)
	rows(w, "exit code", "", c.Exit)
	if len(c.Examples) > 0 {
		fmt.Fprint(w, "\nExamples:\n\n")
		for _, e := range c.Examples {
			fmt.Fprintf(w, "    # %s\n    %s\n", e.Text, e.Term)
		}
	}
	if len(c.See) > 0 {
		fmt.Fprintf(w, "\nSee also: %s.\n", strings.Join(c.See, ", "))
	}
	for i, ch := range c.Children {
		fmt.Fprintln(w)
		Markdown(w, withoutRepeats(ch, c.Children[:i]), level+1)
	}
}

// withoutRepeats replaces each titled group of options that an earlier command has by a reference to it.
func withoutRepeats(c *manual.Command, earlier []*manual.Command) *manual.Command {
	short := *c
	short.Groups, short.Text = nil, slices.Clone(c.Text)
	var titles []string
	first := ""
	for _, g := range c.Groups {
		i := slices.IndexFunc(earlier, func(e *manual.Command) bool {
			return slices.ContainsFunc(e.Groups, func(h manual.Group) bool { return slices.Equal(g.Options, h.Options) })
		})
		if i < 0 || g.Title == "Options" || first != "" && first != earlier[i].Name {
			short.Groups = append(short.Groups, g)
			continue
		}
		titles, first = append(titles, strings.ToLower(g.Title)), earlier[i].Name
	}
	if first != "" {
		short.Text = append(short.Text, fmt.Sprintf("It also has these options of %s: %s.", first, strings.Join(titles, ", ")))
	}
	return &short
}

func rows(w io.Writer, kind, title string, list []manual.Item) {
	if len(list) == 0 {
		return
	}
	if title != "" {
		fmt.Fprintf(w, "\n%s:\n", title)
	}
	fmt.Fprintf(w, "\n| %s | |\n| --- | --- |\n", kind)
	for _, it := range list {
		fmt.Fprintf(w, "| `%s` | %s |\n", strings.ReplaceAll(it.Term, "|", `\|`), escapeCell(it.Text))
	}
}

// escapeCell keeps text from being read as markup or as the end of a cell.
func escapeCell(s string) string {
	return strings.NewReplacer("|", `\|`, "<", "&lt;", "*", `\*`).Replace(s)
}

// Text is the program's part of a generated page.
func Text(k *kong.Kong, pages map[string]manual.Page) string {
	var b strings.Builder
	Markdown(&b, manual.Of(k.Model.Node, k.Model.Name, pages), 2)
	return b.String()
}
