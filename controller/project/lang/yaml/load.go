package yaml

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	yamlv4 "go.yaml.in/yaml/v4"

	"volant/controller/project/lang/trust"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
)

// MaxSize bounds a document; ansible-core has no bound.
const MaxSize = 512 << 20

// Load reads one document, as JSON if it is that, else as YAML. Mappings
// become *value.Dict with plain string keys and Places, sequences *value.List,
// strings *value.Template or string (see Options.Trusted), an empty document
// nil. Errors are *usererr.Error of kind Parser with ansible-core's text.
func Load(data []byte, o Options) (any, error) {
	if v, err := LoadJSON(data, o); err == nil {
		return v, nil
	}
	return LoadYAML(data, o)
}

// LoadJSON reads data as JSON only. The error is pyjson's; what it says is not
// for users.
func LoadJSON(data []byte, o Options) (any, error) {
	if !o.AnyBytesInJSON && checkEncoding(data) != nil { // ansible-core cannot read it as JSON either
		return nil, errors.New("not UTF-8")
	}
	head := bytes.TrimLeft(data, " \t\r\n")
	if len(head) == 0 || !strings.ContainsRune(`{["-0123456789tfnNI`, rune(head[0])) {
		return nil, errors.New("not JSON")
	}
	v, err := pyjson.Decode(data)
	if err != nil {
		return nil, err
	}
	return o.adopt(v), nil
}

// adopt gives the strings of a JSON document their trust and turns ansible-core's
// markers for unsafe and encrypted text into what they mean.
func (o *Options) adopt(v any) any {
	switch v := v.(type) {
	case string:
		v = trust.Load(v)
		if o.Trusted {
			return value.NewTemplate(trust.LoadSource(v), value.Pos{File: o.File})
		}
	case *value.List:
		v.Place = &value.Pos{File: o.File}
		for i, e := range v.Items {
			v.Items[i] = o.adopt(e)
		}
	case *value.Dict:
		if v.Len() == 1 {
			if s, ok := v.Lookup("__ansible_unsafe").(string); ok {
				return s
			}
			if s, ok := v.Lookup("__ansible_vault").(string); ok {
				vault := &value.Vault{Ciphertext: s, Pos: value.Pos{File: o.File}}
				if o.Decrypt != nil {
					vault.Decrypt = func() (string, error) { return o.Decrypt(s, vault.Pos) }
				}
				return vault
			}
		}
		if o.NumberJSON {
			o.mappings++
		}
		v.Places = &value.Places{File: o.File, Column: o.mappings}
		for i := range v.Len() {
			_, e := v.At(i)
			v.SetAt(i, o.adopt(e))
		}
	}
	return v
}

// LoadYAML is Load without trying JSON first.
func LoadYAML(data []byte, o Options) (any, error) {
	docs, err := o.documents(data, false)
	if err != nil {
		return nil, o.wrap(err, data)
	}
	if len(docs) == 0 {
		return nil, nil
	}
	return docs[0], nil
}

// LoadAll reads all documents of a YAML stream.
func LoadAll(data []byte, o Options) ([]any, error) {
	docs, err := o.documents(data, true)
	if err != nil {
		return nil, o.wrap(err, data)
	}
	return docs, nil
}

// afterFirst is where the text after the first document begins, of which go-yaml
// says what is wrong in it, and libyaml that it is there. first is nil where
// go-yaml looked that far before it was done with the document: after one value in
// brackets or quotes. The result is nil where the end of the document is not clear.
func afterFirst(data []byte, first *yamlv4.Node) *yamlv4.Node {
	last := 0
	if first != nil {
		last = lastLine(first)
	}
	const most = 20 // lines that the last value may go on for
	rest, size := string(data), 0
	for line := 1; rest != "" && line <= last+most; line++ {
		text, after, _ := cutLine(rest)
		word := strings.TrimLeft(text, " ")
		switch {
		case line <= last || word == "" || word[0] == '#':
		case last == 0:
			if !strings.ContainsRune("[{'\"", rune(word[0])) {
				return nil
			}
			last = line
		case strings.HasPrefix(text, "..."):
			return nil
		default:
			var doc yamlv4.Node
			if yamlv4.Unmarshal(data[:size], &doc) != nil || len(doc.Content) == 0 {
				break
			}
			if root := doc.Content[0]; first == nil && root.Kind != yamlv4.ScalarNode && root.Style&yamlv4.FlowStyle == 0 {
				return nil
			}
			return &yamlv4.Node{Line: line, Column: len(text) - len(word) + 1}
		}
		size += len(rest) - len(after)
		rest = after
	}
	return nil
}

// lastLine is the last line on which a value of a document begins.
func lastLine(n *yamlv4.Node) int {
	last := n.Line
	for _, c := range n.Content {
		last = max(last, lastLine(c))
	}
	return last
}

// documents composes and constructs; one document is the most unless all are
// wanted.
func (o *Options) documents(data []byte, all bool) (out []any, err error) {
	if len(data) > MaxSize {
		return nil, scalarError{fmt.Sprintf("the document is larger than %d bytes", MaxSize)}
	}
	data, err = readable(data)
	if err != nil {
		return nil, err
	}
	defer func() { // go-yaml panics on what it thinks impossible
		if r := recover(); r != nil {
			err = scalarError{fmt.Sprint(r)}
		}
	}()
	loader, err := yamlv4.NewLoader(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	var nodes []*yamlv4.Node
	for {
		n := new(yamlv4.Node)
		err := loader.Load(n)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil && !all {
			var first *yamlv4.Node
			if len(nodes) == 1 {
				first = nodes[0]
			}
			if n = afterFirst(data, first); n == nil {
				return nil, err
			}
		}
		if !all && (err != nil || len(nodes) == 1) {
			if !strings.HasPrefix(lineOf(data, n.Line), "---") && !strings.HasPrefix(lineOf(data, n.Line), "%") {
				return nil, marked(n, "", "did not find expected <document start>")
			}
			return nil, marked(n, "expected a single document in the stream", "but found another document")
		}
		if err != nil {
			return nil, err
		}
		nodes = append(nodes, n)
	}
	for _, n := range nodes {
		if n.Kind == yamlv4.DocumentNode {
			if len(n.Content) == 0 {
				out = append(out, nil)
				continue
			}
			n = n.Content[0]
		}
		if err := checkAnchors(n); err != nil {
			return nil, err
		}
		v, err := newConstructor(o).object(n)
		if err != nil {
			return nil, err
		}
		out = append(out, v)
	}
	return out, nil
}

// checkAnchors refuses an anchor defined twice, as libyaml's composer does.
func checkAnchors(root *yamlv4.Node) error {
	var seen map[string]bool
	var walk func(n *yamlv4.Node) error
	walk = func(n *yamlv4.Node) error {
		if n.Kind == yamlv4.AliasNode {
			return nil
		}
		if n.Anchor != "" {
			if seen[n.Anchor] {
				return marked(n, "found duplicate anchor; first occurrence", "second occurrence")
			}
			if seen == nil {
				seen = map[string]bool{}
			}
			seen[n.Anchor] = true
		}
		for _, child := range n.Content {
			if err := walk(child); err != nil {
				return err
			}
		}
		return nil
	}
	return walk(root)
}
