package backup

import (
	"slices"
	"strings"

	"volant/internal/source"
)

// PassphraseForms returns the passphrase in the first line of a file, followed by the forms in
// which earlier releases used it.
func PassphraseForms(raw []byte) []string {
	firstLine := func(text []byte) string {
		line, _, _ := strings.Cut(string(text), "\n")
		return strings.TrimRight(line, "\r")
	}
	text := firstLine(source.UTF8(raw))
	return slices.Compact([]string{text, firstLine(raw), source.BOM + text})
}
