package jmespath

import (
	"strconv"
	"strings"

	"volant/internal/lazyregexp"
)

// maxQuery bounds the length of a query, and so the depth of its recursion, well below Python's limit.
const (
	maxQuery  = 4096
	maxTokens = 150
)

var (
	tokenPattern = lazyregexp.New("^[ \t\r\n]*(" + `[A-Za-z_]\w*|-?\d+|'[^'\\]*'|"[^"\\\x00-\x1f]+"|` + "`[^`\\\\]*`" + `|\[[]?]?|\|\|?|&&|[<>!]=?|==|[].*,:@(){}])`)
	wordPattern  = lazyregexp.New(`^[A-Za-z][\w.-]*$`)
)

// power is how tightly a token binds what precedes it. Tokens below projects end a projection.
var power = map[string]int{
	"|": 1, "||": 2, "&&": 3, "==": 5, "!=": 5, "<": 5, "<=": 5, ">": 5, ">=": 5,
	"[]": 9, "*": 20, "[?": 21, ".": 40, "!": 45, "{": 50, "[": 55, "(": 60,
}

const projects = 10

// parser turns tokens into steps. After a failure it has no more tokens, so that all loops end.
type parser struct {
	tokens []string
	failed bool
}

func parse(query string) (step, bool) {
	if len(query) > maxQuery {
		return nil, false
	}
	p := &parser{}
	for query = strings.TrimRight(query, " \t\r\n"); query != ""; {
		m := tokenPattern.FindStringSubmatch(query)
		if m == nil || len(p.tokens) == maxTokens {
			return nil, false
		}
		p.tokens, query = append(p.tokens, m[1]), query[len(m[0]):]
	}
	s := p.expression(0)
	return s, !p.failed && len(p.tokens) == 0
}

func (p *parser) fail() step {
	p.tokens, p.failed = nil, true
	return current
}

func (p *parser) peek() string {
	if len(p.tokens) == 0 {
		return ""
	}
	return p.tokens[0]
}

func (p *parser) next() string {
	token := p.peek()
	if token != "" {
		p.tokens = p.tokens[1:]
	}
	return token
}

func (p *parser) accept(token string) bool { return p.peek() == token && p.next() != "" }

func (p *parser) expect(token string) {
	if !p.accept(token) {
		p.fail()
	}
}

func (p *parser) expression(above int) step {
	left := p.prefix()
	for power[p.peek()] > above {
		left = p.infix(left)
	}
	return left
}

func (p *parser) prefix() step {
	token := p.next()
	if name, ok := identifier(token); ok {
		return field(name)
	}
	if v, ok := literal(token); ok {
		return func(*search, any) any { return v }
	}
	switch token {
	case "@":
		return current
	case "!":
		return not(p.expression(power["!"]))
	case "(":
		defer p.expect(")")
		return p.expression(0)
	case "{":
		return p.object()
	case "*":
		return chain(values, project(p.projected(power["*"])))
	case "[]", "[?":
		return p.bracket(token)
	case "[":
		if _, err := strconv.Atoi(p.peek()); err == nil || len(p.tokens) > 1 && p.tokens[0] == "*" && p.tokens[1] == "]" {
			return p.bracket(token)
		}
		return p.list()
	}
	return p.fail()
}

func (p *parser) infix(left step) step {
	switch token := p.next(); token {
	case ".":
		if p.accept("*") {
			return chain(left, values, project(p.projected(power["."])))
		}
		return chain(left, p.afterDot(power["."]))
	case "[", "[]", "[?":
		return chain(left, p.bracket(token))
	case "|":
		return chain(left, p.expression(power[token]))
	case "||", "&&":
		return either(left, p.expression(power[token]), token == "||")
	case "==", "!=", "<", "<=", ">", ">=":
		return compare(token, left, p.expression(power[token]))
	}
	return p.fail()
}

// bracket parses an index or a projection of a list, after the token that opens it.
func (p *parser) bracket(open string) step {
	switch {
	case open == "[]":
		return chain(flatten, project(p.projected(power[open])))
	case open == "[?":
		condition := p.expression(0)
		p.expect("]")
		return filter(condition, p.projected(power[open]))
	case p.accept("*"):
		p.expect("]")
		return project(p.projected(power["*"]))
	}
	i, err := strconv.Atoi(p.next())
	p.expect("]")
	if err != nil {
		return p.fail()
	}
	return index(i)
}

// projected parses what a projection applies to each item.
func (p *parser) projected(above int) step {
	switch token := p.peek(); {
	case power[token] < projects:
		return current
	case token == "[" || token == "[?":
		return p.expression(above)
	}
	p.expect(".")
	return p.afterDot(above)
}

func (p *parser) afterDot(above int) step {
	switch _, named := identifier(p.peek()); {
	case named || p.peek() == "*":
		return p.expression(above)
	case p.accept("["):
		return p.list()
	case p.accept("{"):
		return p.object()
	}
	return p.fail()
}

func (p *parser) list() step {
	items := []step{p.expression(0)}
	for p.accept(",") {
		items = append(items, p.expression(0))
	}
	p.expect("]")
	return selection(nil, items)
}

func (p *parser) object() step {
	var names []string
	var items []step
	for more := true; more; more = p.accept(",") {
		name, ok := identifier(p.next())
		p.expect(":")
		if !ok {
			return p.fail()
		}
		names, items = append(names, name), append(items, p.expression(0))
	}
	p.expect("}")
	return selection(names, items)
}

func identifier(token string) (name string, ok bool) {
	if strings.HasPrefix(token, `"`) {
		return token[1 : len(token)-1], true
	}
	return token, strings.HasPrefix(token, "_") || wordPattern.MatchString(token)
}

// literal reads a raw string, or one of these in backticks: a constant, an integer, a word, a quoted word.
func literal(token string) (v any, ok bool) {
	if token == "" || token[0] != '\'' && token[0] != '`' {
		return nil, false
	}
	text := token[1 : len(token)-1]
	if token[0] == '\'' {
		return text, true
	}
	switch text {
	case "true", "false":
		return text == "true", true
	case "null":
		return nil, true
	case "NaN", "Infinity":
		return nil, false
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		return n, strconv.FormatInt(n, 10) == text
	}
	if len(text) > 2 && text[0] == '"' && text[len(text)-1] == '"' {
		text = text[1 : len(text)-1]
	}
	return text, wordPattern.MatchString(text)
}
