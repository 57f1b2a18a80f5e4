package yamlfile

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"volant/internal/suggest"
)

// fields reads a struct. A key may be written as its alias, but not both ways.
func (f *File) fields(n *yaml.Node, into reflect.Value, name string) {
	fields, aliases := map[string]reflect.Value{}, map[string]string{}
	fieldsOf(into, fields, aliases)
	written := map[string]string{}
	f.keys(n, name, func(key, v *yaml.Node, full string) {
		current := cmp.Or(aliases[key.Value], key.Value)
		field, ok := fields[current]
		switch {
		case !ok:
			f.wrong(key, "Unknown %s %s%s", f.Noun, full, cmp.Or(suggest.Meant(key.Value, slices.Sorted(maps.Keys(fields))), "."))
		case written[current] != "":
			f.wrong(key, "%s and %s are the same %s. Use only %s.", written[current], full, f.Noun, current)
		default:
			written[current] = full
			f.read(v, field, full)
		}
	})
}

// fieldsOf collects the fields of a struct by their keys, with those of structs that it
// includes, and the keys by their aliases.
func fieldsOf(v reflect.Value, into map[string]reflect.Value, aliases map[string]string) {
	for field, value := range v.Fields() {
		if key, option, _ := strings.Cut(field.Tag.Get("yaml"), ","); option == "inline" {
			fieldsOf(value, into, aliases)
		} else if key != "" && key != "-" {
			into[key] = value
			if alias := field.Tag.Get("alias"); alias != "" {
				aliases[alias] = key
			}
		}
	}
}

// Keys are the names of all keys of a struct, such as tls.key, without aliases.
func Keys(t reflect.Type) []string {
	var out []string
	var add func(t reflect.Type, name string)
	add = func(t reflect.Type, name string) {
		if t.Kind() == reflect.Pointer {
			t = t.Elem()
		}
		if t.Kind() != reflect.Struct {
			out = append(out, name)
			return
		}
		fields := map[string]reflect.Value{}
		fieldsOf(reflect.New(t).Elem(), fields, map[string]string{})
		for key, v := range fields {
			add(v.Type(), strings.TrimPrefix(fmt.Sprintf("%s.%s", name, key), "."))
		}
	}
	add(t, "")
	slices.Sort(out)
	return out
}
