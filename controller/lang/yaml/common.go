package yaml

import (
	"strings"
	"unicode/utf8"

	yamlv4 "go.yaml.in/yaml/v4"
)

// Limits of composeCommon. They are below those of go-yaml, which reports what exceeds them.
const (
	maxCommonDepth = 100
	maxCommonKey   = 1000 // bytes
)

// composeCommon returns the nodes that go-yaml would return for one document in the common forms of
// YAML, in a fraction of its time. It returns nil for everything else, which go-yaml then reads or
// rejects: errors, anchors, tags, directives, complex keys, and tabs or unusual line breaks
// between values. text has passed readable.
func composeCommon(text string) *yamlv4.Node {
	for _, unusual := range [...]string{"\r", "\u0085", "\u2028", "\u2029", "\ufeff"} {
		if strings.Contains(text, unusual) {
			return nil
		}
	}
	c := composer{text: text, line: 1}
	c.skipMarker("---")
	if c.nextIndent() < 0 {
		return nil
	}
	root := c.block(-1)
	c.skipMarker("...")
	if c.nextIndent(); c.failed || c.at < len(text) {
		return nil
	}
	return root
}

// composer reads a text from start to end. Its methods take the indentation of the enclosing block
// collection as parent, which is -1 at the top.
type composer struct {
	text   string
	at     int // offset of the next byte
	line   int // of at, from 1
	start  int // offset of that line
	depth  int
	failed bool

	// Columns count characters. The line has that many before the offset counted, so that a long
	// line is counted only once.
	counted, characters int

	spare    []yamlv4.Node  // allocated together
	children []*yamlv4.Node // of all open collections
}

// giveUp leaves the text to go-yaml. It moves to the end, where every loop stops.
func (c *composer) giveUp() {
	c.failed, c.at, c.start = true, len(c.text), len(c.text)
}

// peek returns the byte at a distance from the next one, or 0 after the end.
func (c *composer) peek(distance int) byte {
	if c.at+distance < len(c.text) {
		return c.text[c.at+distance]
	}
	return 0
}

func isBlank(b byte) bool { return b == ' ' || b == '\n' || b == 0 }

func (c *composer) atIndicator(b byte) bool { return c.peek(0) == b && isBlank(c.peek(1)) }

// atMarker reports whether a document starts or ends here.
func (c *composer) atMarker() bool {
	rest := c.text[c.at:]
	return c.at == c.start && (strings.HasPrefix(rest, "---") || strings.HasPrefix(rest, "...")) &&
		(isBlank(c.peek(3)) || c.peek(3) == '\t')
}

func (c *composer) skipMarker(marker string) {
	if c.nextIndent(); c.atMarker() && strings.HasPrefix(c.text[c.at:], marker) {
		c.at += len(marker)
	}
}

func (c *composer) skipSpaces() {
	for c.peek(0) == ' ' {
		c.at++
	}
}

// skipComment moves to the end of the line if only spaces and a comment are left of it.
func (c *composer) skipComment() {
	if c.skipSpaces(); c.peek(0) == '#' && (c.at == c.start || c.text[c.at-1] == ' ') {
		comment, _, _ := strings.Cut(c.text[c.at:], "\n")
		c.at += len(comment)
	}
}

func (c *composer) skipBreak() {
	c.at++
	c.line, c.start = c.line+1, c.at
}

func (c *composer) skipToToken() {
	for c.skipComment(); c.peek(0) == '\n'; c.skipComment() {
		c.skipBreak()
	}
}

// nextIndent moves to the next token, which must be the first of its line, and returns its
// indentation, or -1 at the end of the document.
func (c *composer) nextIndent() int {
	if c.skipToToken(); c.peek(0) != 0 && strings.TrimLeft(c.text[c.start:c.at], " ") != "" {
		c.giveUp()
	}
	if c.peek(0) == 0 || c.atMarker() {
		return -1
	}
	return c.at - c.start
}

// node returns a new node at the current position.
func (c *composer) node(kind yamlv4.Kind, style yamlv4.Style) *yamlv4.Node {
	if len(c.spare) == 0 {
		c.spare = make([]yamlv4.Node, min(2+(len(c.text)-c.at)/16, 32))
	}
	if c.counted <= c.start {
		c.counted, c.characters = c.start, 0
	}
	c.characters += utf8.RuneCountInString(c.text[c.counted:c.at])
	c.counted = c.at
	n := &c.spare[0]
	c.spare = c.spare[1:]
	n.Kind, n.Style, n.Line, n.Column = kind, style, c.line, c.characters+1
	return n
}

// open begins a collection, and returns the place of its first child for close.
func (c *composer) open() int {
	if c.depth++; c.depth > maxCommonDepth {
		c.giveUp()
	}
	return len(c.children)
}

func (c *composer) add(child *yamlv4.Node) { c.children = append(c.children, child) }

func (c *composer) close(n *yamlv4.Node, first int) *yamlv4.Node {
	n.Content = append(n.Content, c.children[first:]...)
	c.children = c.children[:first]
	c.depth--
	return n
}

// block reads a node where a block collection may begin: first on a line, or after a dash.
func (c *composer) block(parent int) *yamlv4.Node {
	indent := c.at - c.start
	if c.atIndicator('-') {
		return c.sequence(indent)
	}
	from := c.at
	n := c.value(parent)
	if c.skipColon(n, from) {
		return c.mapping(indent, n)
	}
	return n
}

// skipColon reports whether the node that began at an offset is a key, and moves past its colon.
func (c *composer) skipColon(n *yamlv4.Node, from int) bool {
	c.skipSpaces()
	if !c.atIndicator(':') || n.Kind != yamlv4.ScalarNode || n.Line != c.line || c.at-from > maxCommonKey {
		return false
	}
	c.at++
	return true
}

// key reads a key and its colon.
func (c *composer) key(read func() *yamlv4.Node) *yamlv4.Node {
	from := c.at
	n := read()
	if !c.skipColon(n, from) {
		c.giveUp()
	}
	return n
}

func (c *composer) sequence(indent int) *yamlv4.Node {
	n, first := c.node(yamlv4.SequenceNode, 0), c.open()
	for c.atIndicator('-') {
		c.at++
		c.add(c.member(indent, false))
		if !c.continues(indent) {
			break
		}
	}
	return c.close(n, first)
}

// mapping reads the rest of a mapping after the colon of its first key.
func (c *composer) mapping(indent int, key *yamlv4.Node) *yamlv4.Node {
	n, first := c.node(yamlv4.MappingNode, 0), c.open()
	n.Column = key.Column
	for {
		c.add(key)
		c.add(c.member(indent, true))
		if !c.continues(indent) {
			return c.close(n, first)
		}
		key = c.key(func() *yamlv4.Node { return c.value(indent) })
	}
}

// continues reports whether the next line has the indentation of a collection.
func (c *composer) continues(indent int) bool {
	next := c.nextIndent()
	if next > indent {
		c.giveUp()
	}
	return next == indent
}

// member reads what follows a colon or a dash.
func (c *composer) member(parent int, afterColon bool) *yamlv4.Node {
	end := c.at
	if c.skipComment(); !isBlank(c.peek(0)) {
		if afterColon {
			return c.value(parent)
		}
		return c.block(parent)
	}
	c.at = end
	empty := c.node(yamlv4.ScalarNode, 0)
	switch next := c.nextIndent(); {
	case next > parent:
		return c.block(parent)
	case next == parent && afterColon && c.atIndicator('-'):
		return c.sequence(parent)
	}
	return empty
}

// value reads a scalar or a flow collection in a block.
func (c *composer) value(parent int) *yamlv4.Node {
	switch c.peek(0) {
	case '|', '>':
		return c.blockScalar(parent)
	case '[', '{', '"', '\'':
		return c.flowValue()
	}
	return c.plain(parent)
}

// flowValue reads a node in a flow collection.
func (c *composer) flowValue() *yamlv4.Node {
	switch c.peek(0) {
	case '[':
		return c.flowCollection(yamlv4.SequenceNode, ']')
	case '{':
		return c.flowCollection(yamlv4.MappingNode, '}')
	case '"':
		return c.quoted(yamlv4.DoubleQuotedStyle, "\"\n\\")
	case '\'':
		return c.quoted(yamlv4.SingleQuotedStyle, "'\n")
	}
	n := c.plainStart()
	n.Value = c.plainLine(true)
	return n
}

func (c *composer) flowCollection(kind yamlv4.Kind, end byte) *yamlv4.Node {
	n, first := c.node(kind, yamlv4.FlowStyle), c.open()
	for !c.failed {
		c.at++ // the bracket or a comma
		if c.skipToToken(); c.peek(0) == end {
			break
		}
		if kind == yamlv4.MappingNode {
			c.add(c.key(c.flowValue))
			c.skipToToken()
		}
		c.add(c.flowValue())
		if c.skipToToken(); c.peek(0) != ',' {
			break
		}
	}
	if c.peek(0) == end {
		c.at++
	} else {
		c.giveUp()
	}
	return c.close(n, first)
}
