package vars

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"volant/controller/project/lang/trust"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
)

// typeKey is the key that gives the type of a mapping in a cache file.
const typeKey = "__ansible_type"

// encodeFacts encodes facts for a cache file. It omits keys that would be read as more than data,
// which a host must not be able to write.
func encodeFacts(facts *value.Dict, plain bool) ([]byte, error) {
	inner, err := pyjson.Append(nil, untyped(facts, !plain))
	if err != nil || plain {
		return inner, err
	}
	return pyjson.Append(nil, value.DictOf(payload, string(inner)))
}

// untyped is a copy of v without keys that give a mapping a type. With origins, a text
// that has an origin is tagged with it, and dates and times keep their types.
func untyped(v any, origins bool) any {
	switch v := v.(type) {
	case string:
		if pos := trust.OriginOf(v); origins && !pos.IsZero() {
			return value.DictOf("value", v, "tags", value.ListOf(originTag(pos)), typeKey, "_AnsibleTaggedStr")
		}
	case *value.Dict:
		out := value.NewDict(v.Len())
		for k, e := range v.All() {
			if name, ok := value.Text(k); !ok || name != typeKey {
				out.Set(k, untyped(e, origins))
			}
		}
		return out
	case *value.List:
		out := &value.List{Items: make([]any, len(v.Items))}
		for i, e := range v.Items {
			out.Items[i] = untyped(e, origins)
		}
		return out
	}
	if origins {
		v, _ = value.WrapTime(v)
	}
	return v
}

// wrapperKeys make a mapping stand for a text in the cache of ansible-core before 2.19.
var wrapperKeys = []string{"__ansible_unsafe", "__ansible_vault"}

// sortedData is a copy of v with sorted keys, and without wrapperKeys.
func sortedData(v any) any {
	switch v := v.(type) {
	case *value.Dict:
		keys := slices.Clone(v.Keys())
		slices.SortStableFunc(keys, func(a, b any) int { return strings.Compare(value.Str(a), value.Str(b)) })
		out := value.NewDict(len(keys))
		for _, k := range keys {
			if !slices.Contains(wrapperKeys, value.Str(k)) {
				e, _ := v.Get(k)
				out.Set(k, sortedData(e))
			}
		}
		return out
	case *value.List:
		return sortedData(value.Tuple(v.Items))
	case value.Tuple:
		out := &value.List{Items: make([]any, len(v))}
		for i, e := range v {
			out.Items[i] = sortedData(e)
		}
		return out
	}
	return v
}

// unwrapEntries replaces each mapping in d that has one of wrapperKeys with the value of that key.
func unwrapEntries(d *value.Dict) {
	for i := range d.Len() {
		_, e := d.At(i)
		d.SetAt(i, unwrapped(e))
	}
}

func unwrapped(v any) any {
	switch v := v.(type) {
	case *value.Dict:
		for _, key := range wrapperKeys {
			if inner, ok := v.Get(key); ok {
				return inner
			}
		}
		unwrapEntries(v)
	case *value.List:
		for i, e := range v.Items {
			v.Items[i] = unwrapped(e)
		}
	}
	return v
}

// decodeFacts decodes a cache file. It returns nil for another format.
func decodeFacts(b []byte, plain bool) (*value.Dict, error) {
	v, err := pyjson.Decode(b)
	if err != nil {
		return nil, err
	}
	outer, _ := v.(*value.Dict)
	if plain {
		return outer, nil
	}
	inner, ok := outer.Lookup(payload).(string)
	if !ok {
		return nil, nil
	}
	if v, err = pyjson.DecodeString(inner); err != nil {
		return nil, err
	}
	facts, ok := typed(v).(*value.Dict)
	if !ok {
		return nil, errors.New("the facts are not a mapping")
	}
	return facts, nil
}

// typed returns v with typed mappings replaced by the values that they encode. A text keeps its origin
// but not its trust: facts are data.
func typed(v any) any {
	switch v := v.(type) {
	case *value.Dict:
		kind, ok := v.Str(typeKey)
		if !ok {
			for i := range v.Len() {
				_, e := v.At(i)
				v.SetAt(i, typed(e))
			}
			return v
		}
		if t, ok := value.UnwrapTime(v); ok {
			return t
		}
		key := "value"
		switch kind {
		case "EncryptedString":
			key = "ciphertext"
		default:
			if !strings.HasPrefix(kind, "_AnsibleTagged") {
				return v
			}
		}
		if inner, ok := v.Get(key); ok {
			if text, ok := inner.(string); ok {
				return trust.WithOrigin(text, originIn(v))
			}
			return typed(inner)
		}
	case *value.List:
		for i, e := range v.Items {
			v.Items[i] = typed(e)
		}
	}
	return v
}

// originTag is a position as ansible-core serializes it.
func originTag(pos value.Pos) *value.Dict {
	place := "description"
	if strings.HasPrefix(pos.File, "/") {
		place = "path"
	}
	tag := value.DictOf(place, cmp.Or(pos.File, "<unknown>"))
	if pos.Line > 0 {
		tag.Set("line_num", int64(pos.Line))
	}
	if pos.Column > 0 {
		tag.Set("col_num", int64(pos.Column))
	}
	tag.Set(typeKey, "Origin")
	return tag
}

// originIn returns the origin among the tags of a serialized value, or the zero position.
func originIn(tagged *value.Dict) value.Pos {
	tags, ok := tagged.Lookup("tags").(*value.List)
	if !ok {
		return value.Pos{}
	}
	for _, t := range tags.Items {
		tag, ok := t.(*value.Dict)
		if !ok {
			continue
		}
		if kind, _ := tag.Str(typeKey); kind == "Origin" {
			path, _ := tag.Str("path")
			description, _ := tag.Str("description")
			line, _ := tag.Lookup("line_num").(int64)
			column, _ := tag.Lookup("col_num").(int64)
			return value.Pos{File: cmp.Or(path, description), Line: int(line), Column: int(column)}
		}
	}
	return value.Pos{}
}
