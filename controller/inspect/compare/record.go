// Package compare finds the differences between a check run of ansible-playbook and one of Volant.
// docs/reference/compare.md has the rules.
package compare

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"volant/actions"
	"volant/controller/inspect/compare/evidence"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
)

// record is what an engine reports about one task on one host. Both engines send the same JSON
// object: plugins/capture and task/compare.go make it.
type record struct {
	key
	name, action, file string
	line, column       int
	encoded            []byte
}

// variable is a variable of a host.
type variable struct{ host, name string }

// key identifies a record in the runs of both engines.
type key struct {
	host, place string
	// repetition counts the earlier runs of the task on the host.
	repetition int
}

// Run collects the records of one run. Its methods are safe for concurrent use.
type Run struct {
	// Err says why the run ended early.
	Err error
	// Stopped are the hosts that a failure has kept from later tasks.
	Stopped []string
	// Progress, unless nil, is called with the number of records.
	Progress func(records int)
	// Interrupt is closed by an interruption. Later records are dropped, because it makes tasks
	// fail.
	Interrupt <-chan struct{}
	// Sources is nil without a lock.
	Sources *Sources

	mu       sync.Mutex // guards what follows
	records  []*record
	byKey    map[key]*record
	repeats  map[key]int
	plugins  map[string]bool
	mounts   map[string][]string // by host, the mount points of its facts
	finished int                 // playbooks
}

// NewRun returns a Run without records.
func NewRun() *Run {
	return &Run{byKey: map[key]*record{}, repeats: map[key]int{}, plugins: map[string]bool{}, mounts: map[string][]string{}}
}

// failed reports whether the run ended early for another reason than an interruption.
func (r *Run) failed() bool { return r.Err != nil && !errors.Is(r.Err, context.Canceled) }

// Len returns the number of records.
func (r *Run) Len() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.records)
}

// Add takes a record of Volant's engine.
func (r *Run) Add(d *value.Dict) {
	encoded, err := pyjson.Encode(d)
	if err != nil {
		d.Set("result", nil)
		d.Set("calls", nil)
		d.Set("unreadable", true)
		encoded, _ = pyjson.Encode(d) // only texts and booleans are left
	}
	r.add(d, encoded, nil)
}

// add takes a record. installed, unless nil, has the copies that its position refers to.
func (r *Run) add(d *value.Dict, encoded []byte, installed *Sources) {
	select {
	case <-r.Interrupt:
		return
	default:
	}
	encoded = r.Sources.unify(encoded)
	rec := &record{key: key{host: text(d, "host")}, name: text(d, "name"), action: actions.Short(text(d, "action")), encoded: encoded}
	rec.locate(text(d, "path"))
	installed.relocate(rec)
	facts := dict(dict(d.Lookup("result")).Lookup("ansible_facts"))
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, name := range list(d, "plugins") {
		r.plugins[value.Str(name)] = true
	}
	if d.Bool("finished") {
		r.finished++
		return
	}
	if r.mounts[rec.host] == nil {
		for _, m := range list(facts, "ansible_mounts") {
			r.mounts[rec.host] = append(r.mounts[rec.host], text(dict(m), "mount"))
		}
	}
	first := rec.key
	rec.repetition = r.repeats[first]
	r.repeats[first]++
	r.records = append(r.records, rec)
	r.byKey[rec.key] = rec
	if r.Progress != nil {
		r.Progress(len(r.records))
	}
}

// implicitActions can be tasks that no file has, whose position differs between versions.
var implicitActions = []string{"gather_facts", "validate_argument_spec"}

// locate sets the position from the text of evidence.Path.
func (r *record) locate(path string) {
	if i := strings.LastIndexByte(path, ':'); i >= 0 {
		r.file = path[:i]
		line, column, _ := strings.Cut(path[i+1:], ".")
		r.line, _ = strconv.Atoi(line) // 0 if there is none
		r.column, _ = strconv.Atoi(column)
	}
	file, err := filepath.EvalSymlinks(r.file)
	if err != nil {
		file = r.file
	}
	if _, inCollection, ok := strings.Cut(file, "/ansible_collections/"); ok { // each engine may have its own copy
		file = inCollection
	}
	r.place = pathOf(file, r.line, r.column)
	if slices.Contains(implicitActions, r.action) {
		r.place = r.action
	}
}

func pathOf(file string, line, column int) string {
	return evidence.Path(value.Pos{File: file, Line: line, Column: column})
}

func text(d *value.Dict, name string) string {
	s, _ := d.Str(name)
	return s
}

func list(d *value.Dict, name string) []any {
	if l, ok := d.Lookup(name).(*value.List); ok {
		return l.Items
	}
	return nil
}

// dict returns v, or an empty dictionary if it is none.
func dict(v any) *value.Dict {
	if d, ok := v.(*value.Dict); ok {
		return d
	}
	return value.NewDict(0)
}
