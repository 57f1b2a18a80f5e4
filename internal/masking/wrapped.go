package masking

import (
	"strings"

	"volant/internal/py/value"
)

// minWrappedLine is the minimum length of a line of base64 that continues on the next line.
const minWrappedLine = 48

func inBase64(c byte) bool {
	return isAlphanumeric(c) || c == '+' || c == '/' || c == '='
}

// base64Tail returns the length of the base64 at the end of a text. base64Head does the same for
// its beginning.
func base64Tail(s string) int {
	n := 0
	for n < len(s) && inBase64(s[len(s)-1-n]) {
		n++
	}
	return n
}

func base64Head(s string) int {
	n := 0
	for n < len(s) && inBase64(s[n]) {
		n++
	}
	return n
}

// hideWrapped hides secrets in base64 that spans several lines, which may split them anywhere.
// Lines with a secret are joined.
func (m *Masker) hideWrapped(text string) string {
	var out strings.Builder
	from := 0
	for at := 0; ; {
		n := strings.IndexByte(text[at:], '\n')
		if n < 0 {
			break
		}
		line := strings.TrimSuffix(text[at:at+n], "\r")
		begin, end := at+len(line)-base64Tail(line), at+len(line)
		at += n + 1
		if end-begin < minWrappedLine {
			continue
		}
		joined := []byte(text[begin:end])
		var between, last string
		for at < len(text) {
			next := at + len(text[at:]) - len(strings.TrimLeft(text[at:], " \t"))
			n := base64Head(text[next:])
			between, last = text[end:next], text[next:next+n]
			joined = append(joined, last...)
			end = next + n
			rest := strings.TrimPrefix(text[end:], "\r")
			if n < minWrappedLine || text[end-1] == '=' || !strings.HasPrefix(rest, "\n") { // the last line
				break
			}
			at = len(text) - len(rest) + 1
		}
		if hidden := m.replace(string(joined), Hidden, inRecords); hidden != string(joined) {
			if before, ok := strings.CutSuffix(hidden, last); ok { // it may be a word behind the base64
				hidden = before + between + last
			}
			out.WriteString(text[from:begin])
			out.WriteString(hidden)
			from = end
		}
		at = max(at, end)
	}
	if from == 0 {
		return text
	}
	out.WriteString(text[from:])
	return out.String()
}

// HideWrapped hides secrets in base64 that spans the items of a list of lines, such as stdout_lines.
// It returns the list itself where there is nothing to hide.
func (m *Masker) HideWrapped(items []any) []any {
	if !m.has(inRecords) {
		return items
	}
	wrapped := false
	for _, v := range items {
		line, ok := value.Text(v)
		if !ok {
			return items
		}
		wrapped = wrapped || len(line) >= minWrappedLine && base64Tail(line) >= minWrappedLine
	}
	if !wrapped {
		return items
	}
	lines := make([]string, len(items))
	for i, v := range items {
		lines[i], _ = value.Text(v)
	}
	text := strings.Join(lines, "\n")
	hidden := m.hideWrapped(text)
	if hidden == text {
		return items
	}
	var out []any
	for line := range strings.SplitSeq(hidden, "\n") {
		out = append(out, line)
	}
	return out
}
