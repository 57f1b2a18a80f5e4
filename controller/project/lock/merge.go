package lock

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// ReadConflicted returns the pins of a lock file with merge conflicts that both sides agree on, or
// that only one side has. dropped names the others. Taking one side's whole file instead would undo
// the upgrades of the other.
func ReadConflicted(path string) (merged *File, dropped []string, err error) {
	text, err := readText(path)
	if err != nil {
		return nil, nil, err
	}
	var sides [2]*File
	for i, start := range []string{"<<<<<<<", "======="} {
		if sides[i], err = parse(path, side(string(text), start)); err != nil {
			return nil, nil, fmt.Errorf("the conflicts cannot be merged: %w", err)
		}
	}
	merged = sides[0]
	merged.Inputs = append(merged.Inputs, sides[1].Inputs...)
	for i, entries := range []*[]Entry{&merged.Collections, &merged.Roles, &merged.Packages} {
		for _, theirs := range sides[1].Sections()[i].Entries {
			ours, both := find(*entries, theirs.Name)
			ours.line = theirs.line
			switch {
			case !both:
				*entries = append(*entries, theirs)
			case !reflect.DeepEqual(ours, theirs):
				dropped = append(dropped, theirs.Name)
				*entries = slices.DeleteFunc(*entries, func(e Entry) bool { return e.Name == theirs.Name })
			}
		}
	}
	return merged, dropped, nil
}

// side returns a text with only the part of each conflict that follows the marker start. The other
// lines are left empty, so that line numbers stay.
func side(text, start string) []byte {
	var kept []byte
	keep := true
	for line := range strings.Lines(text) {
		marker := conflictMarker.FindString(line)
		if marker != "" {
			keep = marker == start || marker == ">>>>>>>"
		}
		if marker != "" || !keep {
			line = "\n"
		}
		kept = append(kept, line...)
	}
	return kept
}
