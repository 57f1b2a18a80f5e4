package record

import (
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"
)

// controlsTerminal reports whether a character may move the cursor, start an escape sequence or
// reorder text.
func controlsTerminal(r rune) bool {
	return r != '\n' && r != '\t' && (unicode.IsControl(r) || r > unicode.MaxLatin1 && unicode.Is(unicode.Bidi_Control, r))
}

// Printable replaces what would control a terminal by "?". A carriage return ends a line.
func Printable(s string) string {
	if strings.Contains(s, "\r") {
		lines := strings.Split(s, "\n")
		for i, line := range lines {
			lines[i] = strings.ReplaceAll(strings.Trim(line, "\r"), "\r", "\n")
		}
		s = strings.Join(lines, "\n")
	}
	return strings.Map(func(r rune) rune {
		if controlsTerminal(r) {
			return '?'
		}
		return r
	}, s)
}

// Cell is Printable for one cell of a table: the text has one line.
func Cell(s string) string {
	return strings.Map(func(r rune) rune {
		if r == '\n' || r == '\t' {
			return ' '
		}
		return r
	}, Printable(s))
}

// PrintableJSON escapes the control characters that JSON allows in strings. The values stay the same.
func PrintableJSON(s string) string {
	if !strings.ContainsFunc(s, controlsTerminal) {
		return s
	}
	var b strings.Builder
	for _, r := range s {
		if controlsTerminal(r) {
			fmt.Fprintf(&b, `\u%04x`, r)
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}

// FilterWriter passes text through Filter on its way to W.
type FilterWriter struct {
	W      io.Writer
	Filter func(string) string

	partial string // the start of a character that the last write split
}

// Write implements io.Writer.
func (f *FilterWriter) Write(p []byte) (int, error) {
	text := f.partial + string(p)
	end := len(text)
	for i := max(0, end-utf8.UTFMax+1); i < end; i++ {
		if !utf8.FullRuneInString(text[i:]) {
			end = i
		}
	}
	f.partial = text[end:]
	if _, err := io.WriteString(f.W, f.Filter(text[:end])); err != nil {
		return 0, err
	}
	return len(p), nil
}

// SpreadsheetCells marks, in place, the texts that a spreadsheet would take for formulas.
func SpreadsheetCells(cells ...string) []string {
	for i, c := range cells {
		if text := strings.TrimLeft(c, " "); text != "" && strings.ContainsRune("=+-@\t\r", rune(text[0])) {
			cells[i] = "'" + c
		}
	}
	return cells
}
