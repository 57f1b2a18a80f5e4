package union

import (
	"bytes"
	"strings"
)

// Token is a name, a number, one byte of an operator, or a string literal of Python source.
type Token struct {
	Text string // of a literal: its value
	// Literal says that it is a string literal. Formatted strings and bytes do not count.
	Literal bool
}

// Line is a logical line of Python source.
type Line struct {
	Indent int
	Tokens []Token // at least one
}

// Lines splits Python source into logical lines, without comments. Adjacent literals are joined.
func Lines(src []byte) []Line {
	s := scanner{src: src, literals: true}
	var lines []Line
	begins := true
	for s.next() {
		if s.tok == "\n" {
			begins = true
			continue
		}
		if begins {
			start := max(s.i-len(s.tok), 0)
			lines = append(lines, Line{Indent: start - bytes.LastIndexByte(src[:start], '\n') - 1})
			begins = false
		}
		t := Token{Text: s.tok}
		if strings.ContainsAny(s.tok, `"'`) {
			t.Text, t.Literal = unquote(s.tok)
		}
		line := &lines[len(lines)-1]
		if n := len(line.Tokens); t.Literal && n > 0 && line.Tokens[n-1].Literal {
			line.Tokens[n-1].Text += t.Text
		} else {
			line.Tokens = append(line.Tokens, t)
		}
	}
	return lines
}
