package undo

import (
	"slices"
	"strings"

	"volant/internal/lazyregexp"
	"volant/wire"
)

// sqlName matches a name that may be quoted and qualified. Its group is the last part.
const sqlName = `(?:[\x60'"]?[\w-]+[\x60'"]?\.)*[\x60'"]?(\w[\w-]+)`

var (
	// removingStatement matches SQL that ends the use of a name.
	removingStatement = lazyregexp.New(`(?i)\b(?:drop|rename|change)\s+(?:column|database|function|procedure|role|schema|table|user|view)\s+` +
		`(?:if\s+exists\s+)?` + sqlName + `|\balter\s+(?:database|role|schema|table|user|view)\s+` + sqlName + `\S*\s+rename\s+to\b`)
	// absentModule matches the line of a module that removes what its name argument names.
	absentModule = lazyregexp.New(`^[\w.]+ name=([\w.,-]+) state=absent( |$)`)
)

// removedNames returns the names that tasks with unknown effects have removed or renamed. They come
// from the masked lines of the record, so none is a secret.
func (h *hostPlan) removedNames() (names []string) {
	add := func(name string) {
		if len(name) > 1 && len(names) < wire.MaxRemoved && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}

	for _, s := range h.steps {
		if s.ReadsOnly || s.Command == "" {
			continue
		}
		for _, match := range removingStatement.FindAllStringSubmatch(s.Command, wire.MaxRemoved) {
			add(match[1] + match[2])
		}

		// What a module removed from a file comes back with that file.
		hasFiles := slices.ContainsFunc(s.Changes, func(c wire.Change) bool { return c.Reversal != wire.ReversalNone })
		if match := absentModule.FindStringSubmatch(s.Command); match != nil && !hasFiles {
			for name := range strings.SplitSeq(match[1], ",") {
				add(name)
			}
		}
	}
	for _, name := range h.removedLater {
		add(name)
	}
	return names
}
