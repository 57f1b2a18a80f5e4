package system

import (
	"slices"
	"strings"
)

// table is an account file: the fields of each line. The last line is empty if the file ends with a newline.
type table struct {
	file  string
	lines [][]string
}

// name returns whose entry a line is; it is empty for comments, NIS lines and malformed ones.
func (t *table) name(line []string) string {
	if len(line) != fieldCounts[t.file] || line[0] == "" || strings.ContainsAny(line[0][:1], "#+-") {
		return ""
	}
	return line[0]
}

func (t *table) index(name string) int {
	return slices.IndexFunc(t.lines, func(line []string) bool { return line[0] == name && t.name(line) != "" })
}

// entry returns the fields of the first entry with this name, or nil.
func (t *table) entry(name string) []string {
	if i := t.index(name); i >= 0 {
		return t.lines[i]
	}
	return nil
}

// maxFollowers bounds the names by which the place of an entry or member is remembered.
const maxFollowers = 64

// followers returns the names after an entry, by which put finds its place again.
func (t *table) followers(name string) (names []string) {
	if i := t.index(name); i >= 0 {
		for _, line := range t.lines[i+1 : min(len(t.lines), i+1+maxFollowers)] {
			names = append(names, line[0])
		}
	}
	return names
}

// put replaces the entry with this name. A new one goes in front of the first of its followers
// that is still there, or to the end. A nil entry removes it.
func (t *table) put(name string, entry, followers []string) {
	switch at := t.index(name); {
	case at >= 0 && entry == nil:
		t.lines = slices.Delete(t.lines, at, at+1)
	case at >= 0:
		t.lines[at] = entry
	case entry != nil:
		t.insert(followers, entry)
	}
}

func (t *table) insert(followers []string, entries ...[]string) {
	if last := t.lines[len(t.lines)-1]; len(last) > 1 || last[0] != "" {
		t.lines = append(t.lines, []string{""})
	}
	at := len(t.lines) - 1
	for _, next := range followers {
		if i := slices.IndexFunc(t.lines, func(line []string) bool { return line[0] == next }); i >= 0 && next != "" {
			at = i
			break
		}
	}
	t.lines = slices.Insert(t.lines, at, entries...)
}

func (t *table) bytes() []byte {
	lines := make([]string, len(t.lines))
	for i, line := range t.lines {
		lines[i] = strings.Join(line, ":")
	}
	return []byte(strings.Join(lines, "\n"))
}
