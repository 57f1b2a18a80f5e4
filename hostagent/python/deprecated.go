package python

import (
	"slices"

	"volant/internal/py/value"
)

// deprecatedValues returns a deprecation for each value below v that the module marked with
// deprecate_value. Its key value_path lists the keys and indexes that lead to the value.
func deprecatedValues(v any, path []any) (found []any) {
	if len(path) > maxPlainDepth {
		return nil
	}
	below := func(key, item any) {
		switch item.(type) {
		case *value.Dict, *value.List:
			found = append(found, deprecatedValues(item, append(path, key))...)
		}
	}
	switch v := v.(type) {
	case *value.List:
		for i, item := range v.Items {
			below(int64(i), item)
		}
	case *value.Dict:
		tags, tagged := v.Lookup("tags").(*value.List)
		if !tagged || !v.Has("__ansible_type") {
			for key, item := range v.All() {
				below(key, item)
			}
			break
		}
		for _, item := range tags.Items {
			if tag, _ := item.(*value.Dict); tag.Lookup("__ansible_type") == "Deprecated" {
				Plain(tag)
				tag.Set("event", value.DictOf("msg", tag.Lookup("msg"), "help_text", tag.Lookup("help_text")))
				d := plainDeprecation(tag).(*value.Dict)
				d.Set("value_path", value.ListOf(slices.Clone(path)...))
				found = append(found, d)
			}
		}
		found = append(found, deprecatedValues(v.Lookup("value"), path)...)
	}
	return found
}
