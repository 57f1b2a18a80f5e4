package undo

import (
	"slices"
	"strings"

	"volant/internal/lazyregexp"
	"volant/internal/migration"
	"volant/wire"
)

// absentModule matches the line of a module that removes what its name argument names.
var absentModule = lazyregexp.New(`^[\w.]+ name=([\w.,-]+) state=absent( |$)`)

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
		for _, name := range migration.RemovedNames(s.Command, wire.MaxRemoved) {
			add(name)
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
