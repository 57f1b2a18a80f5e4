// Package yamlfile decodes the server's YAML files into structs, and reports every error with its
// position. An unknown key is an error too.
//
// Fields have the tag yaml, and may have the tag alias with an older name of their key.
// Where a list is expected, a single value is a list of one.
//
// Package jobs reads volant.yml with it, and settings reads server.yml. It imports no other package
// of the server.
package yamlfile

import (
	"bytes"
	"cmp"
	"encoding"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"volant/controller/project/usererr"
	"volant/internal/py/value"
	"volant/internal/source"
)

// At is a value with its position in the file, for errors that are found later.
type At[T any] struct {
	Value        T
	Line, Column int
}

func (a *At[T]) inner(n *yaml.Node) any {
	a.Line, a.Column = n.Line, n.Column
	return &a.Value
}

type placed interface{ inner(n *yaml.Node) any }

// Placed is a struct that receives its position in the file.
type Placed interface{ SetPosition(line, column int) }

// Reader is a value that reads its own node. name is that of its key.
type Reader interface {
	ReadYAML(f *File, n *yaml.Node, name string)
}

// Short is a struct that may be written as a single value.
type Short interface{ Expand(scalar *yaml.Node) }

// File is a file that is being read.
type File struct {
	Path string
	// Noun is what a key is called in messages, such as "setting".
	Noun     string
	mistakes []error
	once     []string // see WrongOnce
	root     *yaml.Node
}

// Mistakes has all errors found, in order.
func (f *File) Mistakes() []error { return f.mistakes }

// Wrong records an error.
func (f *File) Wrong(line, column int, format string, args ...any) {
	f.mistakes = append(f.mistakes, usererr.New(usererr.Options, value.Pos{File: f.Path, Line: line, Column: column}, format, args...))
}

// WrongOnce is Wrong for a part of the file that is checked several times.
func (f *File) WrongOnce(line, column int, format string, args ...any) {
	if key := fmt.Sprint(line, column, fmt.Sprintf(format, args...)); !slices.Contains(f.once, key) {
		f.once = append(f.once, key)
		f.Wrong(line, column, format, args...)
	}
}

func (f *File) wrong(n *yaml.Node, format string, args ...any) {
	f.Wrong(n.Line, n.Column, format, args...)
}

// Read decodes YAML into a struct. Fields that the text does not set are unchanged.
func (f *File) Read(text []byte, into any) {
	text = source.UTF8(text)
	var doc yaml.Node
	if err := yaml.Unmarshal(text, &doc); err != nil {
		var at *yaml.LoadError
		if line, column := unreadable(text); line > 0 {
			f.Wrong(line, column, "The file cannot be read: it is not valid UTF-8 text.")
		} else if errors.As(err, &at) && at.Message != "" {
			f.Wrong(at.Mark.Line, at.Mark.Column, "The file cannot be read: %s", at.Message)
		} else {
			f.Wrong(0, 0, "The file cannot be read: %s", err)
		}
		return
	}
	if line := secondDocument(text); line > 0 {
		f.Wrong(line, 1, "The file contains a second YAML document. Only one is allowed.")
	}
	if len(doc.Content) > 0 && doc.Content[0].ShortTag() != "!!null" { // not comments alone
		f.root = doc.Content[0]
		f.ReadNode(f.root, into, "")
	}
}

// KeyPosition returns the position of a nested key in the text that Read has decoded. If an alias
// hides the key, it is that of the nearest key above it.
func (f *File) KeyPosition(path ...string) (line, column int) {
	n := f.root
	for _, key := range path {
		var next *yaml.Node
		for i := 0; n != nil && i+1 < len(n.Content); i += 2 {
			if k := n.Content[i]; k.Value == key {
				line, column, next = k.Line, k.Column, n.Content[i+1]
			}
		}
		n = next
	}
	return line, column
}

// unreadable locates the first character that is not valid in text, or returns 0.
func unreadable(text []byte) (line, column int) {
	line, column = 1, 1
	for len(text) > 0 {
		r, n := utf8.DecodeRune(text)
		switch {
		case r == utf8.RuneError && n == 1, r < ' ' && !strings.ContainsRune("\t\n\r", r), r == 0x7f:
			return line, column
		case r == '\n':
			line, column = line+1, 0
		}
		text, column = text[n:], column+1
	}
	return 0, 0
}

// secondDocument returns the line at which a further nonempty document begins, or 0.
func secondDocument(text []byte) int {
	if !bytes.Contains(text, []byte("\n---")) {
		return 0
	}
	d := yaml.NewDecoder(bytes.NewReader(text))
	for i := 0; ; i++ {
		var doc yaml.Node
		if d.Decode(&doc) != nil {
			return 0
		}
		if i > 0 && len(doc.Content) > 0 && doc.Content[0].ShortTag() != "!!null" {
			return doc.Content[0].Line
		}
	}
}

// ReadNode reads a part of a file that a field of type yaml.Node has kept. name is that of
// its key.
func (f *File) ReadNode(n *yaml.Node, into any, name string) {
	f.read(n, reflect.ValueOf(into).Elem(), name)
}

func (f *File) read(n *yaml.Node, into reflect.Value, name string) {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	if into.Kind() == reflect.Pointer {
		into.Set(reflect.New(into.Type().Elem()))
		f.read(n, into.Elem(), name)
		return
	}
	switch v := into.Addr().Interface().(type) {
	case *yaml.Node:
		*v = *n
		return
	case Reader:
		v.ReadYAML(f, n, name)
		return
	case Placed:
		v.SetPosition(n.Line, n.Column)
	case placed:
		f.read(n, reflect.ValueOf(v.inner(n)).Elem(), name)
		return
	case encoding.TextUnmarshaler:
		if n.Kind != yaml.ScalarNode {
			f.wrong(n, "%s must be a single value.", name)
		} else if err := v.UnmarshalText([]byte(n.Value)); err != nil {
			f.wrong(n, "%s: %s.", name, err)
		}
		return
	}
	if short, ok := reflect.TypeAssert[Short](into.Addr()); ok && n.Kind == yaml.ScalarNode {
		short.Expand(n)
		return
	}
	switch into.Kind() {
	case reflect.Struct:
		f.fields(n, into, name)
	case reflect.Map:
		f.entries(n, into, name)
	case reflect.Slice:
		items := n.Content
		if n.Kind == yaml.ScalarNode || n.Kind == yaml.MappingNode {
			items = []*yaml.Node{n}
		}
		list := reflect.MakeSlice(into.Type(), len(items), len(items))
		for i, item := range items {
			f.read(item, list.Index(i), name)
		}
		into.Set(list)
	default:
		if n.Decode(into.Addr().Interface()) != nil || into.Kind() == reflect.String && n.Kind != yaml.ScalarNode {
			f.wrong(n, "%s must be %s.", name, kinds[into.Kind()])
		}
	}
}

// kinds describes the type of value that a key takes.
var kinds = map[reflect.Kind]string{reflect.String: "a string", reflect.Bool: "true or false", reflect.Int: "a whole number", reflect.Float64: "a number", reflect.Interface: "a value"}

// keys gives each key of a mapping once.
func (f *File) keys(n *yaml.Node, name string, do func(key, v *yaml.Node, full string)) {
	if n.Kind != yaml.MappingNode {
		f.wrong(n, "%s must be a mapping (key: value).", cmp.Or(name, "The file"))
		return
	}
	seen := map[string]bool{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		key, v := n.Content[i], n.Content[i+1]
		full := strings.TrimPrefix(name+"."+key.Value, ".")
		if seen[key.Value] {
			f.wrong(key, "%s is defined twice.", full)
			continue
		}
		seen[key.Value] = true
		do(key, v, full)
	}
}

// entries reads a map. Existing entries stay, unless the file has their keys.
func (f *File) entries(n *yaml.Node, into reflect.Value, name string) {
	out := reflect.MakeMap(into.Type())
	for it := into.MapRange(); it.Next(); {
		out.SetMapIndex(it.Key(), it.Value())
	}
	f.keys(n, name, func(key, v *yaml.Node, full string) {
		e := reflect.New(into.Type().Elem()).Elem()
		f.read(v, e, full)
		out.SetMapIndex(reflect.ValueOf(key.Value).Convert(into.Type().Key()), e)
	})
	into.Set(out)
}
