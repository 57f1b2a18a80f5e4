package plan

import (
	"regexp"
	"slices"
	"strings"

	"volant/controller/report/events"
	"volant/internal/py/value"
)

// editedLines returns the lines that an item adds to a file or removes from it, as far as they are known.
func editedLines(it *Item) (edited []string) {
	for line := range strings.Lines(events.DiffText(it.Outcome.Value.Lookup("diff"))) {
		if (line[0] == '+' || line[0] == '-') && !strings.HasPrefix(line, "+++ ") && !strings.HasPrefix(line, "--- ") {
			edited = append(edited, strings.TrimSuffix(line[1:], "\n"))
		}
	}
	if line, ok := it.Args.Str("line"); ok {
		edited = append(edited, line)
	}
	return edited
}

// editsAnyOf reports whether an item adds or removes one of these lines.
func (it *Item) editsAnyOf(edited []string) bool {
	return slices.ContainsFunc(editedLines(it), func(line string) bool { return line != "" && slices.Contains(edited, line) })
}

// dependsOnLines reports whether an item that edits a file looks for one of these lines.
func (it *Item) dependsOnLines(edited []string) bool {
	if len(edited) == 0 {
		return false
	}
	var texts []string
	for _, name := range []string{"line", "block", "search_string", "option"} {
		if v := it.Args.Lookup(name); v != nil {
			texts = append(texts, strings.FieldsFunc(value.Str(v), func(r rune) bool { return r == '\n' })...)
		}
	}
	var pattern *regexp.Regexp
	if text, ok := it.Args.Str("regexp"); ok {
		var err error
		if pattern, err = regexp.Compile(text); err != nil { // Python has more syntax
			return true
		}
	}
	return slices.ContainsFunc(edited, func(line string) bool {
		found := slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(line, text) })
		return found || hasUnknown(line) || pattern != nil && pattern.MatchString(line)
	})
}
