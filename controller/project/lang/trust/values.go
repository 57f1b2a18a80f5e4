package trust

import (
	"math/big"
	"strings"
	"time"

	"volant/internal/py/value"
)

// All reports whether every text in v is known to be the operator's. Numbers,
// dates and truth values hold no text. Containers are looked through up to
// value.MaxDepth; what is no plain data is not known.
func All(v any) bool { return all(v, 0) }

func all(v any, depth int) bool {
	switch v := v.(type) {
	case nil, bool, int64, float64, *big.Int, time.Time, value.Date, value.TimeOfDay, value.Omitted, *value.Vault:
		return true
	case string:
		return Known(v)
	case value.Markup:
		return Known(string(v))
	case *value.Template: // only the operator writes them, but what they give is not known yet
		return !strings.Contains(v.Text, "{")
	}
	if depth >= value.MaxDepth {
		return false
	}
	switch v := v.(type) {
	case *value.List:
		return allItems(v.Items, depth)
	case value.Tuple:
		return allItems(v, depth)
	case *value.Set:
		return allItems(v.Items(), depth)
	case *value.Dict:
		for i := range v.Len() {
			if k, e := v.At(i); !all(e, depth+1) || !all(k, depth+1) {
				return false
			}
		}
		return true
	}
	return false
}

func allItems(items []any, depth int) bool {
	for _, e := range items {
		if !all(e, depth+1) {
			return false
		}
	}
	return true
}

// KeepAll returns v with every text in it known as the operator's. It changes
// nothing in place: containers are copied where a text in them was not known.
// v must hold nothing that a managed host sent.
func KeepAll(v any) any { return KeepIf(v, func(string) bool { return true }) }

// KeepIf is KeepAll for those texts in v that own says are the operator's.
func KeepIf(v any, own func(text string) bool) any {
	k := keeper{own: own}
	out, _ := k.keep(v, 0)
	return out
}

type keeper struct {
	own   func(string) bool
	visit func(string) bool // instead of own and Known, for every text
	arena Arena
}

func (k *keeper) text(s string) (string, bool) {
	switch {
	case k.visit != nil:
		if !k.visit(s) {
			return s, false
		}
	case Known(s) || !k.own(s):
		return s, false
	}
	if TagsOf(s).Verbatim {
		return keep(s, false, &Tags{Verbatim: true}), true
	}
	return k.arena.Keep(s), true
}

// keep also reports whether it returned anything but v.
func (k *keeper) keep(v any, depth int) (any, bool) {
	switch v := v.(type) {
	case string:
		if s, changed := k.text(v); changed {
			return s, true
		}
	case value.Markup:
		if s, changed := k.text(string(v)); changed {
			return value.Markup(s), true
		}
	case *value.List:
		if items, changed := k.items(v.Items, depth); changed {
			return &value.List{Items: items, Place: v.Place}, true
		}
	case value.Tuple:
		if items, changed := k.items(v, depth); changed {
			return value.Tuple(items), true
		}
	case *value.Set:
		if items, changed := k.items(v.Items(), depth); changed {
			return value.SetOf(items...), true
		}
	case *value.Dict:
		return k.dict(v, depth)
	}
	return v, false
}

func (k *keeper) items(items []any, depth int) ([]any, bool) {
	if depth >= value.MaxDepth {
		return items, false
	}
	var out []any
	for i, e := range items {
		n, changed := k.keep(e, depth+1)
		if changed && out == nil {
			out = append([]any(nil), items...)
		}
		if changed {
			out[i] = n
		}
	}
	return out, out != nil
}

func (k *keeper) dict(d *value.Dict, depth int) (any, bool) {
	if depth >= value.MaxDepth {
		return d, false
	}
	var out *value.Dict
	for i := range d.Len() {
		key, e := d.At(i)
		newKey, rekeyed := k.keep(key, depth+1)
		n, changed := k.keep(e, depth+1)
		if (changed || rekeyed) && out == nil {
			out = value.NewDict(d.Len())
			out.Places = d.Places
			for j := range i {
				out.Set(d.At(j))
			}
		}
		if out != nil {
			out.Set(newKey, n)
		}
	}
	if out == nil {
		return d, false
	}
	return out, true
}

// Forget returns a copy of v in which no text is known as the operator's: a
// managed host chose it among others.
func Forget(v any) any {
	switch v := v.(type) {
	case string:
		return strings.Clone(v)
	case value.Markup:
		return value.Markup(strings.Clone(string(v)))
	case *value.Template:
		return v
	case *value.List:
		return &value.List{Items: forgetItems(v.Items), Place: v.Place}
	case value.Tuple:
		return value.Tuple(forgetItems(v))
	case *value.Dict:
		out := value.NewDict(v.Len())
		out.Places = v.Places
		for k, e := range v.All() {
			out.Set(Forget(k), Forget(e))
		}
		return out
	}
	return v
}

func forgetItems(items []any) []any {
	out := make([]any, len(items))
	for i, e := range items {
		out[i] = Forget(e)
	}
	return out
}

// Marks returns one bit for each text in v, in traversal order, that says whether it is the
// operator's; nil if none is. Apply restores them on a copy of v that was read from a file.
func Marks(v any) []byte {
	var bits []byte
	n, found := 0, false
	k := keeper{}
	k.visit = func(text string) bool {
		if n%8 == 0 {
			bits = append(bits, 0)
		}
		if Known(text) {
			bits[n/8] |= 1 << (n % 8)
			found = found || text != ""
		}
		n++
		return false
	}
	k.keep(v, 0)
	if !found {
		return nil
	}
	return bits
}

// Apply returns v with the texts that bits select marked as the operator's. See Marks.
func Apply(v any, bits []byte) any {
	if bits == nil {
		return v
	}
	n := 0
	k := keeper{}
	k.visit = func(string) bool {
		own := n/8 < len(bits) && bits[n/8]&(1<<(n%8)) != 0
		n++
		return own
	}
	out, _ := k.keep(v, 0)
	return out
}
