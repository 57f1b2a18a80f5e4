package jinja

import (
	"slices"

	"volant/internal/py/value"
)

// maxReservedNodes bounds the room that a loop reserves for its output.
const maxReservedNodes = 1 << 16

// loopCode is a compiled for loop.
type loopCode struct {
	store     assign
	test      eval // nil: none
	run, els  exec
	from, to  int // slots of the body
	loop      int // slot of the loop variable; -1: not used
	extended  bool
	recursive bool
}

// each runs the loop over v, depth recursive loops deep. untrusted says that v
// holds text of a managed host.
func (l *loopCode) each(c *Context, f *frame, out *output, v any, depth int, untrusted bool) error {
	if u, ok := v.(*value.Undefined); ok {
		return u
	}
	items, err := c.Items(v)
	if err != nil {
		return err
	}
	var live *value.List // as in Python, the loop follows the changes that its body makes to a list
	var dict *value.Dict
	if c.t.mutates {
		live, _ = v.(*value.List)
		dict, _ = v.(*value.Dict)
	}
	var lp *loop
	if l.extended {
		if l.test != nil {
			live, dict = nil, nil
			if items, err = l.filtered(c, f, items, untrusted); err != nil {
				return err
			}
		}
		lp = &loop{code: l, items: items, live: live, length: len(items), depth: depth, f: f}
	}
	ran := false
	for i := 0; ; i++ {
		if live != nil {
			items = live.Items
		}
		if dict != nil && dict.Len() != len(items) {
			return value.Raise("RuntimeError", "dictionary changed size during iteration")
		}
		if i >= len(items) {
			break
		}
		item := items[i]
		if live != nil {
			if item, err = c.Read(item); err != nil {
				return err
			}
		}
		if err := c.run.step(); err != nil {
			return err
		}
		f.clear(l.from, l.to)
		if err := c.put(l.store, f, item, untrusted); err != nil {
			return err
		}
		if lp != nil {
			lp.index = i
			f.slots[l.loop] = slot{lp, true, untrusted}
		} else if l.test != nil {
			ok, err := l.passes(c, f)
			if err != nil {
				return err
			}
			if !ok {
				continue
			}
		}
		before := len(out.nodes)
		if err := l.run(c, f, out); err != nil {
			return err
		}
		if !ran { // the other items probably have as much output
			expected := max(0, len(out.nodes)-before) * (len(items) - i - 1)
			out.nodes = slices.Grow(out.nodes, min(expected, maxReservedNodes))
		}
		ran = true
	}
	if !ran {
		return l.els(c, f, out)
	}
	return nil
}

func (l *loopCode) passes(c *Context, f *frame) (bool, error) {
	v, err := c.decides(l.test, f)
	if err != nil {
		return false, err
	}
	return c.Truth(v)
}

func (l *loopCode) filtered(c *Context, f *frame, items []any, untrusted bool) ([]any, error) {
	var out []any
	for _, item := range items {
		if err := c.run.step(); err != nil {
			return nil, err
		}
		f.clear(l.from, l.to)
		if err := c.put(l.store, f, item, untrusted); err != nil {
			return nil, err
		}
		ok, err := l.passes(c, f)
		if err != nil {
			return nil, err
		}
		if ok {
			out = append(out, item)
		}
	}
	return out, nil
}

// render runs a recursive loop and returns its output. The slots of the
// enclosing run are put back, since they share a frame.
func (l *loopCode) render(c *Context, f *frame, v any, depth int, untrusted bool) (any, error) {
	if err := c.run.enter(); err != nil {
		return nil, err
	}
	defer c.run.leave()
	saved := append([]slot(nil), f.slots[l.from:l.to]...)
	defer copy(f.slots[l.from:l.to], saved)
	var out output
	if err := l.each(c, f, &out, v, depth, untrusted); err != nil {
		return nil, err
	}
	return c.concat(out.nodes)
}

// loop is the loop variable.
type loop struct {
	code    *loopCode
	items   []any
	live    *value.List // if not nil, it has the current items
	length  int         // at the start of the loop
	index   int
	depth   int
	f       *frame
	changed []any
	called  bool
}

func (*loop) TypeName() string { return "LoopContext" }

func (l *loop) Len() int { return l.length }

func (l *loop) Attr(c *Context, name string) (any, bool, error) {
	if l.live != nil {
		l.items = l.live.Items
	}
	i, n := int64(l.index), int64(l.length)
	switch name {
	case "index":
		return i + 1, true, nil
	case "index0":
		return i, true, nil
	case "revindex":
		return n - i, true, nil
	case "revindex0":
		return n - i - 1, true, nil
	case "first":
		return i == 0, true, nil
	case "last":
		return l.index >= len(l.items)-1, true, nil
	case "length":
		return n, true, nil
	case "depth":
		return int64(l.depth) + 1, true, nil
	case "depth0":
		return int64(l.depth), true, nil
	case "previtem":
		if i == 0 || l.index > len(l.items) {
			return c.undefined("", "there is no previous item"), true, nil
		}
		item, err := c.Read(l.items[i-1])
		return item, true, err
	case "nextitem":
		if l.index >= len(l.items)-1 {
			return c.undefined("", "there is no next item"), true, nil
		}
		item, err := c.Read(l.items[i+1])
		return item, true, err
	case "cycle":
		return native("cycle", func(c *Context, a Args) (any, error) {
			if len(a.Pos) == 0 {
				return nil, value.TypeErrorf("no items for cycling given")
			}
			return a.Pos[l.index%len(a.Pos)], nil
		}), true, nil
	case "changed":
		return native("changed", func(c *Context, a Args) (any, error) {
			if l.called && len(l.changed) == len(a.Pos) {
				same := true
				for i := range a.Pos {
					eq, err := c.Equal(l.changed[i], a.Pos[i])
					if err != nil {
						return nil, err
					}
					same = same && eq
				}
				if same {
					return false, nil
				}
			}
			l.called, l.changed = true, a.Pos
			return true, nil
		}), true, nil
	}
	return nil, false, nil
}

// Call is loop(items) in a recursive loop.
func (l *loop) Call(c *Context, a Args) (any, error) {
	if !l.code.recursive {
		return nil, value.TypeErrorf("The loop must have the 'recursive' marker to be called recursively.")
	}
	if len(a.Pos) != 1 || len(a.Kw) > 0 {
		return nil, value.TypeErrorf("loop() takes exactly one argument")
	}
	return l.code.render(c, l.f, a.Pos[0], l.depth+1, *c.run.untrusted)
}
