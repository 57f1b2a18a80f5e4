package importer

import (
	"cmp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"volant/internal/shorten"
)

// maxNameLength leaves room for a numeric suffix.
const maxNameLength = 80

// letters keeps ASCII letters, digits and some other characters. é becomes e, and the rest become spaces.
func letters(text, more string) string {
	var b strings.Builder
	for _, r := range norm.NFD.String(text) {
		switch {
		case unicode.Is(unicode.Mn, r):
		case r < utf8.RuneSelf && (unicode.IsLetter(r) || unicode.IsDigit(r)) || strings.ContainsRune(more, r):
			b.WriteRune(r)
		default:
			b.WriteByte(' ')
		}
	}
	return strings.Join(strings.Fields(b.String()), " ")
}

// jobName converts a name to a valid job name.
func jobName(text string) string {
	name := cmp.Or(letters(text, "._-"), "job")
	return strings.TrimSpace(name[:min(len(name), maxNameLength)])
}

// slug is a name for projects, secrets and files.
func slug(text string) string {
	name := cmp.Or(strings.Trim(strings.ReplaceAll(letters(strings.ToLower(text), "._-"), " ", "-"), "-._"), "unnamed")
	return strings.Trim(name[:min(len(name), maxNameLength)], "-._")
}

// taken holds the names in use, with how often each was requested.
type taken map[string]int

// free returns an unused name.
func (t taken) free(name, between string) string {
	out := name
	for t[out] > 0 {
		t[name]++
		out = name + between + strconv.Itoa(t[name])
	}
	t[out] = 1
	return out
}

// maxLineLength bounds what a note quotes.
const maxLineLength = 400

// line reduces arbitrary text to one line.
func line(text string) string {
	text = strings.Join(strings.FieldsFunc(text, func(r rune) bool {
		return unicode.IsSpace(r) || !unicode.IsPrint(r) || r == utf8.RuneError
	}), " ")
	return shorten.Text(text, maxLineLength, "...")
}

// quoted returns a list of quoted names.
func quoted(names []string) string {
	const most = 20
	if len(names) > most {
		names = append(names[:most:most], "and "+strconv.Itoa(len(names)-most)+" more")
	}
	return strings.Join(names, ", ")
}
