package sshconfig

import (
	"errors"
	"strings"
)

// blank lists the bytes that separate words.
const blank = " \t\r\n\f"

// errQuote is a value with a quote that is not closed.
var errQuote = errors.New("invalid quotes")

// splitKeyword splits a line into its keyword, in lower case, and the text after white space and at
// most one equals sign. The keyword is "" if the line has none.
func splitKeyword(line string) (keyword, rest string) {
	line = strings.Trim(line, blank)
	if line == "" || line[0] == '#' {
		return "", ""
	}
	i := strings.IndexAny(line, blank+"=")
	if i < 0 {
		return strings.ToLower(line), ""
	}
	rest = strings.TrimLeft(line[i:], blank)
	rest = strings.TrimLeft(strings.TrimPrefix(rest, "="), blank)
	return strings.ToLower(strings.Trim(line[:i], `"`)), rest
}

// splitWords splits a value as ssh does: quotes keep white space together, a backslash escapes a
// quote, a backslash or a blank, and a word that begins with # begins a comment.
func splitWords(s string) ([]string, error) {
	var words []string
	for {
		s = strings.TrimLeft(s, blank)
		if s == "" || s[0] == '#' {
			return words, nil
		}
		var w strings.Builder
		quote := byte(0)
		i := 0
	word:
		for ; i < len(s); i++ {
			c := s[i]
			switch {
			case c == '\\' && i+1 < len(s) && (strings.IndexByte(`'"\`, s[i+1]) >= 0 || quote == 0 && s[i+1] == ' '):
				i++
				w.WriteByte(s[i])
			case quote == 0 && strings.IndexByte(blank, c) >= 0:
				break word
			case quote == 0 && (c == '"' || c == '\''):
				quote = c
			case quote != 0 && c == quote:
				quote = 0
			default:
				w.WriteByte(c)
			}
		}
		if quote != 0 {
			return nil, errQuote
		}
		words, s = append(words, w.String()), s[i:]
	}
}
