package importer

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
)

// object is a JSON object that knows which of its keys were read, so that the others can be
// named.
type object struct {
	first  *error // the first error of the whole text
	path   string // its position, such as templates[2]
	fields map[string]any
	read   map[string]bool
}

// get returns a value, or nil.
func (o *object) get(key string) any {
	o.read[key] = true
	return o.fields[key]
}

func (o *object) at(key string) string {
	if o.path == "" {
		return key
	}
	return o.path + "." + key
}

func (o *object) wrong(key, want string) {
	if *o.first == nil {
		*o.first = fmt.Errorf("%s is not %s", o.at(key), want)
	}
}

// text returns a string or a number as text.
func (o *object) text(key string) string {
	switch v := o.get(key).(type) {
	case nil:
	case string:
		return v
	case json.Number:
		return v.String()
	default:
		o.wrong(key, "a string")
	}
	return ""
}

// word returns a string, or "" for a value of another type.
func (o *object) word(key string) string {
	s, _ := o.get(key).(string)
	return s
}

// typed returns a value that must be null or a T, which want describes.
func typed[T any](o *object, key, want string) T {
	v := o.get(key)
	out, ok := v.(T)
	if v != nil && !ok {
		o.wrong(key, want)
	}
	return out
}

func (o *object) flag(key string) bool { return typed[bool](o, key, "true or false") }

func (o *object) number(key string) int {
	text := o.text(key)
	if text == "" {
		return 0
	}
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil || n < 0 {
		o.wrong(key, "a number")
	}
	return int(n)
}

// object returns a nested object, or an empty one.
func (o *object) object(key string) *object {
	fields := typed[map[string]any](o, key, "an object")
	return &object{first: o.first, path: o.at(key), fields: fields, read: map[string]bool{}}
}

func (o *object) list(key string) []any { return typed[[]any](o, key, "a list") }

func (o *object) objects(key string) []*object {
	var out []*object
	for i, v := range o.list(key) {
		fields, ok := v.(map[string]any)
		name := key + "[" + strconv.Itoa(i) + "]"
		if !ok {
			o.wrong(name, "an object")
			continue
		}
		out = append(out, &object{first: o.first, path: o.at(name), fields: fields, read: map[string]bool{}})
	}
	return out
}

// texts returns a list of strings. A single string is a list of one.
func (o *object) texts(key string) []string {
	if s, ok := o.get(key).(string); ok {
		if s == "" {
			return nil
		}
		return []string{s}
	}
	var out []string
	for _, v := range o.list(key) {
		switch v := v.(type) {
		case string:
			out = append(out, v)
		case json.Number:
			out = append(out, v.String())
		default:
			o.wrong(key, "a list of strings")
		}
	}
	return out
}

// left returns the unread keys whose values are not empty.
func (o *object) left() []string {
	var out []string
	for _, key := range sortedKeys(o.fields) {
		if !o.read[key] && !empty(o.fields[key]) {
			out = append(out, line(key))
		}
	}
	return out
}

// empty reports whether a value means "not set": null, false, 0, an empty text or list, "{}", "[]", or an
// object that has only such values.
func empty(v any) bool {
	switch v := v.(type) {
	case nil:
		return true
	case bool:
		return !v
	case string:
		return v == "" || v == "{}" || v == "[]"
	case json.Number:
		return v == "0"
	case []any:
		return len(v) == 0
	case map[string]any:
		for _, e := range v {
			if !empty(e) {
				return false
			}
		}
		return true
	}
	return false
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
