package wire

import (
	"errors"
	"hash/maphash"
	"slices"
	"sync/atomic"

	"volant/internal/py/value"
)

// Shapes speeds up decoding the results of many hosts, and lets them share memory. It remembers
// mappings by their place in a result. One with the same keys borrows those and their index, and
// reuses the scalars whose encoding is equal. Lists and mappings are always new, so results can be
// changed. The zero Shapes is ready, and safe for concurrent use.
type Shapes struct {
	slots [4096]atomic.Pointer[shape]
}

const (
	maxShapeKeys  = 512
	maxShapeBytes = 16 << 10 // of the encodings that one shape keeps
	// replaceAfter is how many other mappings take a shape's slot before one replaces it.
	replaceAfter = 8
)

type shape struct {
	keys   *value.Dict
	fields []shapeField
	misses atomic.Int32
}

type shapeField struct {
	key     string // encoded
	encoded string // the value, if it is a scalar or a list of scalars; else ""
	scalar  any
	items   []any // not nil for a list
}

// shaped reads a mapping of n entries.
func (d *decoder) shaped(n uint64, depth int) (any, error) {
	if n == 0 || n > maxShapeKeys || depth+2 > MaxDepth || d.b[0]>>5 != 3 {
		return d.dict(n, depth)
	}
	first := d.b[:min(len(d.b), 1+int(d.b[0]&31))] // the first key, or its beginning
	place := (d.place*1000003 + n) ^ maphash.Bytes(keysSeed, first)
	slot := &d.shapes.slots[place%uint64(len(d.shapes.slots))]
	s := slot.Load()
	if s == nil || s.misses.Load() >= replaceAfter {
		return d.learn(slot, place, n, depth)
	}
	vals := make([]any, 0, int(n)+max(0, 1-depth)) // the controller adds a key to most results
	for i := 0; s.keys.Len() == int(n) && i < int(n) && d.consume(s.fields[i].key); i++ {
		f := &s.fields[i]
		var v any
		switch {
		case !d.consume(f.encoded):
			var err error
			d.place = place + uint64(i)
			if v, err = d.value(depth + 1); err != nil {
				return nil, err
			}
		case f.items != nil:
			v = &value.List{Items: slices.Clone(f.items)}
			d.count += len(f.items)
		default:
			v = f.scalar
		}
		vals = append(vals, v)
	}
	if d.count > MaxElements {
		return nil, errLimits
	}
	if len(vals) == int(n) {
		return s.keys.WithValues(vals), nil
	}
	s.misses.Add(1)
	m := value.NewDict(int(n))
	for i, v := range vals {
		k, _ := s.keys.At(i)
		m.Add(k, v)
	}
	return m, d.entries(m, n-uint64(len(vals)), depth)
}

// consume reads one item if it has this encoding.
func (d *decoder) consume(encoded string) bool {
	if encoded == "" || len(d.b) < len(encoded) || string(d.b[:len(encoded)]) != encoded {
		return false
	}
	d.b = d.b[len(encoded):]
	d.count++
	return true
}

// learn reads a mapping and makes it the shape of a slot.
func (d *decoder) learn(slot *atomic.Pointer[shape], place, n uint64, depth int) (any, error) {
	s := &shape{keys: value.NewDict(int(n)), fields: make([]shapeField, n)}
	vals, size := make([]any, n), 0
	for i := range s.fields {
		start := d.b
		k, err := d.key(depth + 1)
		if err != nil {
			return nil, err
		}
		if !value.Hashable(k) || !s.keys.Add(k, nil) {
			return nil, errors.New("invalid or duplicate mapping key")
		}
		f := &s.fields[i]
		f.key = string(start[:len(start)-len(d.b)])
		start, d.place = d.b, place+uint64(i)
		if vals[i], err = d.value(depth + 1); err != nil {
			return nil, err
		}
		size += len(f.key)
		if _, text := k.(string); !text {
			size = maxShapeBytes + 1
		}
		encoded := start[:len(start)-len(d.b)]
		list, isList := vals[i].(*value.List)
		switch {
		case size+len(encoded) > maxShapeBytes:
		case isScalar(vals[i]):
			f.encoded, f.scalar = string(encoded), vals[i]
		case isList && !slices.ContainsFunc(list.Items, func(item any) bool { return !isScalar(item) }):
			f.encoded, f.items = string(encoded), append([]any{}, list.Items...)
		}
		size += len(f.encoded)
	}
	if size <= maxShapeBytes {
		slot.Store(s)
	}
	return s.keys.WithValues(vals), nil
}

// isScalar reports whether a decoded value cannot be changed.
func isScalar(v any) bool {
	switch v.(type) {
	case nil, bool, int64, float64, string:
		return true
	}
	return false
}
