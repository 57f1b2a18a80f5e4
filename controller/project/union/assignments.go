package union

import (
	"bytes"
	"strings"

	"volant/internal/py/value"
)

// token is a name, an operator or a string literal of Python source.
type token struct {
	text    string // of a literal: between the quotes, with escapes resolved
	literal bool
	at      int // offset in the source
}

// statements returns the tokens of each statement at the top level of a file. Adjacent literals are joined.
func statements(src []byte) [][]token {
	s := scanner{src: src, literals: true}
	var all [][]token
	top := false
	for s.next() {
		if s.first {
			if top = s.top; top {
				all = append(all, nil)
			}
		}
		if !top || s.tok == "\n" || s.tok == ";" {
			continue
		}
		t, last := token{text: s.tok, at: s.i - len(s.tok)}, &all[len(all)-1]
		if strings.ContainsAny(s.tok, `"'`) {
			t.text, t.literal = unquote(s.tok)
		}
		if n := len(*last); t.literal && n > 0 && (*last)[n-1].literal {
			(*last)[n-1].text += t.text
		} else {
			*last = append(*last, t)
		}
	}
	return all
}

// unquote returns the value of a literal of type str. It reports false for bytes and formatted strings.
func unquote(literal string) (string, bool) {
	begin := strings.IndexAny(literal, `"'`)
	prefix, quote := strings.ToLower(literal[:begin]), literal[begin:begin+1]
	if strings.ContainsAny(prefix, "bft") {
		return literal, false
	}
	if long := strings.Repeat(quote, 3); strings.HasPrefix(literal[begin:], long) {
		quote = long
	}
	text := strings.TrimSuffix(literal[begin+len(quote):], quote)
	if prefix == "r" {
		return text, true
	}
	return strings.NewReplacer("\\\n", "", `\\`, `\`, `\'`, `'`, `\"`, `"`, `\n`, "\n", `\t`, "\t").Replace(text), true
}

// startsWith reports whether the first tokens are these names and operators.
func startsWith(tokens []token, words ...string) bool {
	for i, word := range words {
		if i >= len(tokens) || tokens[i].literal || tokens[i].text != word {
			return false
		}
	}
	return true
}

// assigned returns the expression that a statement assigns to variables, or nil.
func assigned(statement []token) (expression []token) {
	for len(statement) > 2 && startsWith(statement[1:], "=") && !startsWith(statement[2:], "=") {
		statement = statement[2:]
		expression = statement
	}
	return expression
}

func position(path string, src []byte, at int) value.Pos {
	return value.Pos{File: path, Line: 1 + bytes.Count(src[:at], []byte("\n")), Column: at - bytes.LastIndexByte(src[:at], '\n')}
}
