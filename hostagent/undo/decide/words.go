package decide

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"unicode"
)

// maxWord is the length of the longest path.
const maxWord = 4096

// Words returns the distinct words and quoted paths of a file outside comments. Binary content has
// none.
func Words(content []byte) []string {
	if bytes.IndexByte(content, 0) >= 0 {
		return nil
	}
	words := map[string]bool{}
	add := func(word string) {
		word = strings.TrimRight(strings.TrimLeft(word, "-+@"), ".")
		if word != "" && len(word) <= maxWord {
			words[word] = true
		}
	}
	for line := range strings.Lines(string(content)) {
		if isComment(strings.TrimSpace(line)) {
			continue
		}
		for word := range strings.FieldsFuncSeq(line, isSeparator) {
			add(word)
		}
		for quoted := range strings.FieldsFuncSeq(line, func(r rune) bool { return r == '"' || r == '\'' }) {
			if strings.HasPrefix(quoted, "/") && !strings.HasSuffix(quoted, "\n") {
				add(quoted)
			}
		}
	}
	return slices.Sorted(maps.Keys(words))
}

func isComment(line string) bool {
	if strings.HasPrefix(line, "#!") || strings.HasPrefix(line, "#include") {
		return false
	}
	return strings.HasPrefix(line, "#") || strings.HasPrefix(line, ";") || strings.HasPrefix(line, "//")
}

// isSeparator leaves * in a word, so that a pattern is not taken for its directory.
func isSeparator(r rune) bool {
	return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("/._-+@~*", r)
}
