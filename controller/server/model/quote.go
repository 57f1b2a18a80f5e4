package model

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// invisible reports whether a reader cannot see a character, or cannot tell it from a space.
func invisible(r rune) bool {
	const blankBraille = 0x2800
	return !unicode.IsPrint(r) || r == utf8.RuneError || r == blankBraille ||
		r > unicode.MaxLatin1 && unicode.In(r, unicode.Variation_Selector, unicode.Other_Default_Ignorable_Code_Point)
}

// Legible reports whether a page can show a text as it is: apart from spaces, tabs and line
// breaks, it has no control, bidirectional or invisible characters, and it is valid UTF-8.
func Legible(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r != '\n' && r != '\t' && invisible(r) })
}

// Quote returns a text as one word of a shell, on one line and with every character visible.
func Quote(text string) string {
	if !strings.ContainsFunc(text, invisible) {
		if strings.Contains(text, "'") && !strings.ContainsAny(text, "\"$`\\!") {
			return `"` + text + `"`
		}
		return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
	}
	var b strings.Builder
	for len(text) > 0 {
		r, n := utf8.DecodeRuneInString(text)
		switch {
		case invisible(r):
			b.WriteString(strings.Trim(strconv.QuoteToASCII(text[:n]), `"`))
		case r == '\'' || r == '\\':
			b.WriteString(`\` + text[:n])
		default:
			b.WriteString(text[:n])
		}
		text = text[n:]
	}
	return "$'" + b.String() + "'"
}

// quotePattern quotes a host pattern only if it could be read as more than one word.
func quotePattern(pattern string) string {
	if strings.ContainsAny(pattern, ` '"`) || strings.ContainsFunc(pattern, invisible) {
		return Quote(pattern)
	}
	return pattern
}
