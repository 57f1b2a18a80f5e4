package manualtest

import (
	"fmt"
	"io"
	"strings"

	"volant/internal/manual"
)

// Shared is what the commands of a program say of exit codes, variables and files, each
// said once.
type Shared struct{ exit, environment, files []sharedItem }

// many is how many commands are no longer named one by one.
const many = 9

// sharedItem is an item with the commands that have it.
type sharedItem struct {
	manual.Item
	of []string
}

// TakeShared collects these items from commands, which have none afterwards. The first
// command is the program itself.
func TakeShared(commands []*manual.Command) *Shared {
	s := &Shared{}
	for i, c := range commands {
		name := strings.TrimPrefix(c.Name, commands[0].Name+" ")
		if i == 0 {
			name = ""
		}
		s.exit, s.environment, s.files = collect(s.exit, c.Exit, name), collect(s.environment, c.Environment, name), collect(s.files, c.Files, name)
		c.Exit, c.Environment, c.Files = nil, nil, nil
	}
	return s
}

// collect puts items behind those of the same term.
func collect(all []sharedItem, items []manual.Item, name string) []sharedItem {
next:
	for _, it := range items {
		at := len(all)
		for i := range all {
			if all[i].Item == it {
				all[i].of = append(all[i].of, name)
				continue next
			}
			if all[i].Term == it.Term {
				at = i + 1
			}
		}
		all = append(all[:at:at], append([]sharedItem{{it, []string{name}}}, all[at:]...)...)
	}
	return all
}

// Markdown writes a table of each.
func (s *Shared) Markdown(w io.Writer) {
	for _, table := range []struct {
		title, kind string
		items       []sharedItem
	}{{"Exit codes", "exit code", s.exit}, {"Environment variables", "variable", s.environment}, {"Files", "file", s.files}} {
		fmt.Fprintf(w, "### %s\n\n| %s | | commands |\n| --- | --- | --- |\n", table.title, table.kind)
		for _, it := range table.items {
			of := strings.TrimPrefix(strings.Join(it.of, ", "), ", ")
			if len(it.of) > many {
				of = "most commands"
			}
			fmt.Fprintf(w, "| `%s` | %s | %s |\n", it.Term, escapeCell(it.Text), of)
		}
		if table.kind != "file" {
			fmt.Fprintln(w)
		}
	}
}
