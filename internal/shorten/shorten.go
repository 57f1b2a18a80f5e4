// Package shorten limits the length of text.
package shorten

import "unicode/utf8"

// Text returns text if it has at most limit bytes. Otherwise it returns the longest beginning that
// has, followed by mark. It never cuts inside a character, since a part of one would make the text
// invalid for JSON, CBOR and PostgreSQL. Bytes that were not UTF-8 before stay as they are.
func Text(text string, limit int, mark string) string {
	if len(text) <= limit {
		return text
	}
	for start := limit - 1; start >= 0 && start > limit-utf8.UTFMax; start-- {
		if _, size := utf8.DecodeRuneInString(text[start:]); start+size > limit {
			return text[:start] + mark
		}
	}
	return text[:limit] + mark
}
