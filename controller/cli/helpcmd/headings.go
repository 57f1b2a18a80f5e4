package helpcmd

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"volant/controller/cli"
)

// heading is a group of commands in `volant --help`.
type heading struct {
	title    string
	commands string // separated by spaces
	brief    bool   // only --help-all has the summaries, so that --help fits a screen
}

// headings start with what a new user needs. Every command that is not hidden belongs to one.
var headings = []heading{
	{title: "Get started", commands: "setup check playbook adhoc runs"},
	{title: "Preview and undo changes", commands: "plan apply undo compare"},
	{title: "Inspect and manage hosts", commands: "inventory ask explain blame agent"},
	{title: "Run and use a server", brief: true, commands: "serve login logout status search jobs requests pipeline hosts findings updates revisions rollback holds sync pause resume notifications"},
	{title: "More Ansible commands", brief: true, commands: "vault galaxy doc config console pull"},
	{title: "Tools", brief: true, commands: "lock shims completion bench manual version"},
}

// namesPerLine keeps the lines of a brief heading within 80 columns.
const namesPerLine = 8

// write prints the heading with its commands. all is set for --help-all.
func (h heading) write(w io.Writer, commands map[string]*cli.Command, all bool) {
	fmt.Fprintf(w, "\n%s:\n", h.title)
	names := slices.DeleteFunc(strings.Fields(h.commands), func(name string) bool { return commands[name] == nil && name != "version" })
	if h.brief && !all {
		for line := range slices.Chunk(names, namesPerLine) {
			fmt.Fprintf(w, "  %s\n", strings.Join(line, "  "))
		}
		return
	}
	for _, name := range names {
		summary := "show the version"
		if c := commands[name]; c != nil {
			summary = c.Page.Summary
		}
		fmt.Fprintf(w, "  %-12s %s\n", name, summary)
	}
}
