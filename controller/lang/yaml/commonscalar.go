package yaml

import (
	"strings"

	yamlv4 "go.yaml.in/yaml/v4"
)

func isFlowIndicator(b byte) bool { return b == ',' || b == '[' || b == ']' || b == '{' || b == '}' }

// plainStart returns the node of the plain scalar that must begin here.
func (c *composer) plainStart() *yamlv4.Node {
	switch first, second := c.peek(0), c.peek(1); {
	case c.atMarker(), isFlowIndicator(first), strings.IndexByte("?:#&*!|>%@`", first) >= 0,
		first == '-' && (isBlank(second) || isFlowIndicator(second)):
		c.giveUp()
	}
	return c.node(yamlv4.ScalarNode, 0)
}

// plainLine reads the part of a plain scalar that is on this line, which must not be empty.
func (c *composer) plainLine(inFlow bool) string {
	from := c.at
	for ; c.at < len(c.text); c.at++ {
		b := c.text[c.at]
		if b == '\t' || (inFlow && (b == '?' || (b == ':' && isFlowIndicator(c.peek(1))))) {
			c.giveUp()
			return ""
		}
		if b == '\n' || (b == ':' && isBlank(c.peek(1))) || (b == ' ' && c.peek(1) == '#') || (inFlow && isFlowIndicator(b)) {
			break
		}
	}
	if c.at == from {
		c.giveUp()
		return ""
	}
	return strings.TrimRight(c.text[from:c.at], " ")
}

// plain reads a plain scalar in a block, where lines that are indented more than parent continue it.
func (c *composer) plain(parent int) *yamlv4.Node {
	n := c.plainStart()
	n.Value = c.plainLine(false)
	var folded []byte
	for c.peek(0) == '\n' {
		breaks := c.skipEmptyLines()
		if c.at-c.start <= parent || c.peek(0) == '#' || c.peek(0) == 0 || c.atMarker() {
			break
		}
		if folded == nil {
			folded = []byte(n.Value)
		}
		folded = append(appendFold(folded, breaks), c.plainLine(false)...)
	}
	if folded != nil {
		n.Value = string(folded)
	}
	return n
}

// skipEmptyLines moves from the end of a line to the next text, and returns the number of breaks.
func (c *composer) skipEmptyLines() (breaks int) {
	for ; c.peek(0) == '\n'; c.skipSpaces() {
		c.skipBreak()
		breaks++
	}
	return breaks
}

// appendFold appends a space for a single line break, and otherwise all breaks but the first.
func appendFold(out []byte, breaks int) []byte {
	if breaks == 1 {
		return append(out, ' ')
	}
	return appendBreaks(out, breaks-1)
}

func appendBreaks(out []byte, breaks int) []byte {
	for range breaks {
		out = append(out, '\n')
	}
	return out
}

// quoted reads a scalar in quotes. special are the bytes that do not stand for themselves.
func (c *composer) quoted(style yamlv4.Style, special string) *yamlv4.Node {
	const escapes, escaped = `"\/nrt `, "\"\\/\n\r\t "
	n := c.node(yamlv4.ScalarNode, style)
	c.at++
	var out []byte
	for {
		length := strings.IndexAny(c.text[c.at:], special)
		if length < 0 {
			c.giveUp()
			return n
		}
		run := c.text[c.at : c.at+length]
		c.at += length
		switch b, next := c.peek(0), c.peek(1); {
		case b == '\n':
			out = appendFold(append(out, strings.TrimRight(run, " \t")...), c.skipQuotedBreaks())
		case b == '\\' && next == '\n':
			c.at++
			out = appendBreaks(append(out, run...), c.skipQuotedBreaks()-1)
		case b == '\\' && strings.IndexByte(escapes, next) >= 0:
			out = append(append(out, run...), escaped[strings.IndexByte(escapes, next)])
			c.at += 2
		case b == '\\':
			c.giveUp()
		case b == '\'' && next == '\'':
			out = append(append(out, run...), '\'')
			c.at += 2
		default:
			c.at++
			if n.Value = run; out != nil {
				n.Value = string(append(out, run...))
			}
			return n
		}
	}
}

func (c *composer) skipQuotedBreaks() int {
	breaks := c.skipEmptyLines()
	if c.peek(0) == '\t' || c.atMarker() {
		c.giveUp()
	}
	return breaks
}

// blockScalar reads a literal or folded scalar, and stops at the start of the line after it.
func (c *composer) blockScalar(parent int) *yamlv4.Node {
	n := c.node(yamlv4.ScalarNode, yamlv4.LiteralStyle)
	if c.peek(0) == '>' {
		n.Style = yamlv4.FoldedStyle
	}
	c.at++
	chomping := c.peek(0)
	if chomping == '-' || chomping == '+' {
		c.at++
	}
	if c.skipComment(); c.peek(0) != '\n' || parent < 0 {
		c.giveUp()
		return n
	}
	c.skipBreak()
	indent := c.blockIndent(parent)
	var out []byte
	breaks, foldable := 0, false // since the last line with text, and whether that may be folded
	for c.at < len(c.text) {
		line, _, complete := strings.Cut(c.text[c.at:], "\n")
		spaces := min(indent, len(line)-len(strings.TrimLeft(line, " ")))
		text := line[spaces:]
		if spaces < indent && text != "" {
			break
		}
		if !complete {
			c.giveUp()
			break
		}
		if text != "" {
			folds := n.Style == yamlv4.FoldedStyle && text[0] != ' ' && text[0] != '\t'
			if foldable && folds {
				out = appendFold(out, breaks)
			} else {
				out = appendBreaks(out, breaks)
			}
			out, breaks, foldable = append(out, text...), 0, folds
		}
		c.at += len(line)
		c.skipBreak()
		breaks++
	}
	if chomping == '-' {
		breaks = 0
	} else if chomping != '+' {
		breaks = 1
	}
	n.Value = string(appendBreaks(out, breaks))
	return n
}

// blockIndent returns the indentation of a block scalar that has text, and no spaces on the empty
// lines before that.
func (c *composer) blockIndent(parent int) int {
	first := strings.TrimLeft(c.text[c.at:], "\n")
	text := strings.TrimLeft(first, " ")
	indent := len(first) - len(text)
	if indent <= parent || text == "" || text[0] == '\n' || text[0] == '\t' {
		c.giveUp()
	}
	return indent
}
