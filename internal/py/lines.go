package py

import (
	"iter"
	"strings"
	"unicode"
)

// SplitLines is str.splitlines; keep leaves the line ends.
func SplitLines(s string, keep bool) []string {
	var lines []string
	splitLines(s, keep, func(line string) bool {
		lines = append(lines, line)
		return true
	})
	return lines
}

// Lines yields the lines of str.splitlines.
func Lines(s string) iter.Seq[string] {
	return func(yield func(string) bool) { splitLines(s, false, yield) }
}

// hasOtherBreaks reports whether s may have a line end other than \n. Searching for each is
// several times faster than examining every byte.
func hasOtherBreaks(s string) bool {
	const firstBytes = "\r\v\f\x1c\x1d\x1e\xc2\xe2"
	for i := range len(firstBytes) {
		if strings.IndexByte(s, firstBytes[i]) >= 0 {
			return true
		}
	}
	return false
}

func splitLines(s string, keep bool, yield func(string) bool) {
	if !hasOtherBreaks(s) {
		for line := range strings.Lines(s) {
			if !keep {
				line = strings.TrimSuffix(line, "\n")
			}
			if !yield(line) {
				return
			}
		}
		return
	}
	start := 0
	for i := 0; i < len(s); {
		end := i
		switch c := s[i]; {
		case c == '\r' && i+1 < len(s) && s[i+1] == '\n':
			i += 2
		case c >= '\n' && c <= '\r' || c >= 0x1c && c <= 0x1e:
			i++
		case c == 0xc2 && i+1 < len(s) && s[i+1] == 0x85: // U+0085
			i += 2
		case c == 0xe2 && i+2 < len(s) && s[i+1] == 0x80 && (s[i+2] == 0xa8 || s[i+2] == 0xa9): // U+2028, U+2029
			i += 3
		default:
			i++
			continue
		}
		if keep {
			end = i
		}
		if !yield(s[start:end]) {
			return
		}
		start = i
	}
	if start < len(s) {
		yield(s[start:])
	}
}

// SplitByteLines is bytes.splitlines, which knows \n, \r and \r\n only.
func SplitByteLines(s string) []string {
	var lines []string
	for s != "" {
		end, next := byteLine(s)
		lines = append(lines, s[:end])
		s = s[next:]
	}
	return lines
}

// KeepByteLines is bytes.splitlines(True), which leaves the line ends.
func KeepByteLines(b []byte) [][]byte {
	var lines [][]byte
	for len(b) > 0 {
		_, next := byteLine(b)
		lines = append(lines, b[:next:next])
		b = b[next:]
	}
	return lines
}

// byteLine tells where the first line of s ends, and where the next begins.
func byteLine[T string | []byte](s T) (end, next int) {
	for end < len(s) && s[end] != '\n' && s[end] != '\r' {
		end++
	}
	next = min(end+1, len(s))
	if end+1 < len(s) && s[end] == '\r' && s[end+1] == '\n' {
		next++
	}
	return end, next
}

// IsSpace reports whether str.isspace and str.split take r for white space.
func IsSpace(r rune) bool { return unicode.IsSpace(r) || r >= 0x1c && r <= 0x1f }

// Strip is str.strip.
func Strip(s string) string { return strings.TrimFunc(s, IsSpace) }

// Words is str.split.
func Words(s string) []string { return strings.FieldsFunc(s, IsSpace) }
