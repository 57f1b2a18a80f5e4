package inventory

import (
	"slices"
	"sync"

	"volant/internal/py/value"
)

// Trace remembers the mappings that combined variables were made of, which runs do not need.
// A nil Trace records nothing.
type Trace struct {
	mu    sync.Mutex // guards parts
	parts map[*value.Dict][]Part
}

// Part is a mapping of variables as it was written.
type Part struct {
	Vars *value.Dict
	// Pos is the line of an inventory file, or else the script or plugin. It is zero for
	// other mappings, which know their positions.
	Pos   value.Pos
	Owner string // the group or host that an inventory source sets it for
	// OfVarsPlugin says that a vars plugin has returned it.
	OfVarsPlugin bool
}

func (t *Trace) add(into *value.Dict, p Part) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.parts == nil {
		t.parts = map[*value.Dict][]Part{}
	}
	t.parts[into] = append(t.parts[into], p)
}

// Derive records that out was made of other mappings, of which later ones win.
func (t *Trace) Derive(out *value.Dict, from ...*value.Dict) {
	if t == nil || slices.Contains(from, out) {
		return
	}
	for _, d := range from {
		t.add(out, Part{Vars: d})
	}
}

// Combine is CombineVars, and records its arguments.
func (t *Trace) Combine(a, b *value.Dict, merge bool) *value.Dict {
	out := CombineVars(a, b, merge)
	t.Derive(out, a, b)
	return out
}

// Parts returns the mappings in d that define name, the last one first.
func (t *Trace) Parts(d *value.Dict, name string) []Part {
	t.mu.Lock()
	parts := t.parts[d]
	t.mu.Unlock()
	var out []Part
	for _, p := range slices.Backward(parts) {
		switch {
		case !p.Vars.Has(name):
		case p.Pos.IsZero():
			out = append(out, t.Parts(p.Vars, name)...)
		default:
			out = append(out, p)
		}
	}
	if out == nil {
		return []Part{{Vars: d}}
	}
	return out
}

// fromPlugins records the answers of vars plugins about a directory.
func (t *Trace) fromPlugins(answers []*value.Dict, dir string) {
	for _, d := range answers {
		if t != nil && d != nil {
			t.add(d, Part{Vars: d, Pos: value.Pos{File: "<vars plugin for " + dir + ">"}, OfVarsPlugin: true})
		}
	}
}

// traceVariable records a variable of the source that is being read.
func (inv *Inventory) traceVariable(into *value.Dict, owner string, key, v any, pos value.Pos) {
	if inv.opt.Trace == nil {
		return
	}
	if pos.Line == 0 {
		pos = value.Pos{File: inv.source}
	}
	inv.opt.Trace.add(into, Part{Vars: value.DictOf(key, v), Pos: pos, Owner: owner})
}

// lineStarts returns the offset of each line.
func lineStarts(text []byte) []int {
	starts := []int{0}
	for i, c := range text {
		if c == '\n' {
			starts = append(starts, i+1)
		}
	}
	return starts
}

// place gives the tables of a TOML document the lines of their keys.
func (k *keyOrder) place(d *value.Dict, file string, starts []int) {
	d.Places = &value.Places{File: file}
	for _, name := range k.names {
		line, _ := slices.BinarySearch(starts, k.below[name].offset+1)
		d.Places.Entries = append(d.Places.Entries, value.EntryPlace{Key: name, KeyLine: int32(line)}) //nolint:gosec // bounded by the file's size
		if table, ok := d.Lookup(name).(*value.Dict); ok {
			k.below[name].place(table, file, starts)
		}
	}
}
