package trust

import "strings"

// A path may be made of the operator's text and of names that a host sent:
// vars/{{ ansible_facts.hostname }}.yml. Where no text of the host in it has a
// slash, the host chose a name in a directory that the operator wrote, and not
// the directory. Such a path is not the operator's, but KeepPath remembers it.

// maxPath is the length of the longest path that the system opens.
const maxPath = 4096

// KeepPath returns path as one in which no text of a managed host has a slash.
func KeepPath(path string) string {
	if len(path) > maxPath || !strings.Contains(path, "/") || Path(path) {
		return path
	}
	return keep(path, true, nil)
}

// Path reports whether no text of a managed host in text has a slash.
func Path(text string) bool {
	if !strings.Contains(text, "/") {
		return true
	}
	known, _ := find(text)
	return known
}

// Movable reports whether a copy of text is as trusted as text: nothing is known of it.
func Movable(text string) bool {
	return text != "" && blockOf(text).start == 0
}
