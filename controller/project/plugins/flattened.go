package plugins

import (
	"slices"

	"volant/controller/project/lang/template"
	"volant/controller/project/lang/trust"
	"volant/internal/py"
	"volant/internal/py/value"
)

// flattenedLookup is the only plugin in Python that many roles use. It is computed here, which
// saves them the start of a helper.
const flattenedLookup = "community.general.flattened"

// isFlattened reports whether a name means flattenedLookup, of a version that flatten agrees with.
func (h *Helper) isFlattened(name string) bool {
	if name == "flattened" && h.opt.Routed != nil && !h.hasOwn("lookup") {
		name = h.opt.Routed("lookup", name)
	}
	return name == flattenedLookup && h.nativeFlattened()
}

// hasOwn reports whether the project or the configuration has plugins of a kind outside collections.
func (h *Helper) hasOwn(kind string) bool {
	h.mu.Lock()
	own := h.kinds[kind]
	h.mu.Unlock()
	return own || slices.ContainsFunc(h.opt.Configured[kind], holdsPython)
}

// flattenedHere computes the lookup. ok is false for terms that are left to Python.
func flattenedHere(l *template.LookupCall) (out []any, ok bool) {
	terms, err := codec{}.encodeItems(l.Terms, 0)
	leaves := value.ListOf()
	if err != nil || !flatten(leaves, terms.Items...) {
		return nil, false
	}
	v, err := decode(leaves, 0)
	if l.Untrusted || l.C.Untrusted() {
		if own := textsOf(l.Terms...); own.untrusted {
			v = own.relink(v)
		} else {
			v = trust.KeepAll(v)
		}
	}
	list, _ := v.(*value.List)
	return items(list), err == nil
}

// flatten appends the leaves of encoded terms to out. The texts "None" and "null" end the list
// that they are in. It returns false for values that JSON lacks, which are left to Python.
func flatten(out *value.List, terms ...any) bool {
	for _, term := range terms {
		ok := true
		switch v := unwrapped(term).(type) {
		case string:
			if v == "None" || v == "null" {
				return true
			}
			if v = py.Strip(v); v != "None" && v != "null" {
				out.Items = append(out.Items, v)
			}
		case *value.List:
			ok = flatten(out, v.Items...)
		case *value.Dict:
			out.Items, ok = append(out.Items, v), !v.Has(tag)
		default:
			out.Items = append(out.Items, v)
		}
		if !ok {
			return false
		}
	}
	return true
}

// unwrapped is v without the lists of one item around it.
func unwrapped(v any) any {
	if list, ok := v.(*value.List); ok && list.Len() == 1 {
		return unwrapped(list.Items[0])
	}
	return v
}
