package template

import (
	"errors"
	"strings"
	"unicode/utf8"

	"volant/internal/py/value"
)

// In a file that is read as ASCII, Python escapes each byte above 127. A Go string with those bytes would be
// read as UTF-8, so the byte b is the private-use character standIn+b while such a file is parsed.
// The last ones of Unicode are used, because another file of the same lookup may be read as UTF-8.
const standIn = 0x10FF00

// escapeBytes replaces the bytes above 127 with their stand-ins.
func escapeBytes(text string) string {
	var out strings.Builder
	for _, b := range []byte(text) {
		if b < utf8.RuneSelf {
			out.WriteByte(b)
		} else {
			out.WriteRune(standIn + rune(b))
		}
	}
	return out.String()
}

func isStandIn(r rune) bool { return r >= standIn+utf8.RuneSelf }

// unescapeBytes reverses escapeBytes for a parsed value, so that files and commands get the original bytes.
// The scope remembers that they are escapes.
func (s *Scope) unescapeBytes(v any) any {
	text, ok := v.(string)
	if !ok || !strings.ContainsFunc(text, isStandIn) {
		return v
	}
	var out strings.Builder
	for text != "" {
		r, size := utf8.DecodeRuneInString(text)
		if isStandIn(r) {
			out.WriteByte(byte(r - standIn)) //nolint:gosec // below 256
		} else {
			out.WriteString(text[:size])
		}
		text = text[size:]
	}
	s.remember(out.String(), origin{escaped: true})
	return out.String()
}

// withEscapes shows the stand-ins that a parser's error quotes as Python's escapes.
func withEscapes(err error) error {
	if e, ok := errors.AsType[*value.Exception](err); ok {
		e.Msg = strings.ReplaceAll(e.Msg, `\U0010ff`, `\udc`)
	}
	return err
}
