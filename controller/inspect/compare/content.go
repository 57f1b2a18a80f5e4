package compare

import (
	"slices"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
)

// This file is about what a task would write. That does not depend on its final status, which
// changed_when and failed_when can set to anything.

var (
	// sendingActions send files of the controller as they are. Both engines report their checksums,
	// also if the host has the files already.
	sendingActions = []string{"copy", "template", "unarchive"}
	// editingActions make the text of a file, which only their diff shows.
	editingActions = []string{"assemble", "blockinfile", "lineinfile", "replace"}
)

// content returns what an item would write: the new side of its diffs, the checksums of its files,
// and whether a file would change. complete is false if these do not show the content.
func (r *record) content(result *value.Dict, e ending) (content *value.Dict, complete bool) {
	var sides []any
	if e.changes() {
		sides = newSides(result)
	}
	content = value.DictOf("diff", value.ListOf(sides...))
	if len(sides) == 1 {
		content.Set("diff", sides[0])
	}
	switch {
	case slices.Contains(sendingActions, r.action):
		sums := slices.Compact(slices.Sorted(slices.Values(texts(e.call, "checksums"))))
		content.Set("changes", e.changes())
		if len(sums) > 0 {
			content.Set("checksum", strings.Join(sums, " "))
		}
		return content, len(sums) > 0 || (r.action != "template" && e.hasRemoteSource())
	case slices.Contains(editingActions, r.action):
		content.Set("changes", e.changes())
		return content, !e.changes() || slices.ContainsFunc(sides, isText)
	}
	return content, true
}

// newSides returns the new side of each diff of a result.
func newSides(result *value.Dict) []any {
	diffs := list(result, "diff")
	if one, ok := result.Lookup("diff").(*value.Dict); ok {
		diffs = []any{one}
	}
	var sides []any
	for _, diff := range diffs {
		for _, name := range []string{"after", "prepared"} {
			if side := dict(diff).Lookup(name); value.Truth(side) {
				sides = append(sides, side)
			}
		}
	}
	return sides
}

// isText reports whether the side of a diff is the text of a file, and not its attributes.
func isText(side any) bool {
	_, ok := side.(string)
	return ok
}

// hasRemoteSource reports whether the source of a copy or unarchive is on the host.
func (e ending) hasRemoteSource() bool {
	arguments := dict(e.call.Lookup("arguments"))
	if arguments.Has("copy") { // an older option of unarchive
		sent, _ := playbook.ToBool(arguments.Lookup("copy"))
		return !sent
	}
	remote, _ := playbook.ToBool(arguments.Lookup("remote_src"))
	return remote
}

// compareContents compares what an item would write under each engine.
func compareContents(w *walker, ansible, volant, again *value.Dict) {
	walk := func(name string) {
		w.walk(KindContent+"."+name, entry(ansible, name), entry(volant, name), entry(again, name))
	}
	hasChecksums := ansible.Has("checksum") && volant.Has("checksum")
	sameFiles := hasChecksums && text(ansible, "checksum") == text(volant, "checksum")
	if !sameFiles { // the diff of a directory shows only some of its files
		walk("diff")
	}
	if hasChecksums {
		walk("checksum")
	}
	walk("changes")
}
