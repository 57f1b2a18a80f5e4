package inventory

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"volant/controller/project/lang/yaml"
	"volant/controller/project/usererr"
	"volant/internal/fileid"
	"volant/internal/py/value"
)

// VarsDirs reads the group_vars and host_vars beside the inventory sources and
// beside the playbook, lazily and each once, and asks vars plugins in Python. It
// is safe for concurrent use.
type VarsDirs struct {
	off   bool // files are not read, whatever is there
	files *yaml.Files
	exts  []string
	sink  usererr.Sink
	merge bool
	quiet bool // what there is to be said of a file is left to the next reader
	trace *Trace

	plugins VarsPlugins // may be nil
	stage   string
	gen     atomic.Uint64
	places  atomic.Int64 // of plugins, when they were last asked

	mu      sync.Mutex // guards the maps
	answers map[string]*answer
	dirs    map[[2]string]*varsDir // by base and kind
}

// varsDir is a directory group_vars or host_vars.
type varsDir struct {
	path    string
	names   map[string]bool       // of its entries; nil: there is no such directory
	id      fileid.ID             // of the directory when it was listed; zero: names may be incomplete
	results map[string]varsResult // by host or group

	merged map[string]*value.Dict // by the names of several groups; see mergeGroups
}

type varsResult struct {
	vars  *value.Dict
	files []*value.Dict // what vars is combined from
	err   error
}

// NewVarsDirs returns a reader for a stage.
func NewVarsDirs(opt Options, stage string) *VarsDirs {
	set := settingsOf(opt.Config)
	d := &VarsDirs{
		off: set.noVarsFiles || !filesRunAt(opt.Config, stage), files: opt.Files, exts: set.varsExts, sink: opt.Sink, merge: set.merge,
		plugins: opt.VarsPlugins, stage: stage, trace: opt.Trace, answers: map[string]*answer{},
		dirs: map[[2]string]*varsDir{},
	}
	if d.sink == nil {
		d.sink = usererr.Discard
	}
	if d.files == nil {
		d.files = &yaml.Files{Sink: d.sink}
	}
	return d
}

// Quiet returns a reader that says nothing of what it finds, to look ahead with.
// Plugins are asked only what d has not asked them.
func (d *VarsDirs) Quiet() *VarsDirs {
	if d == nil {
		return nil
	}
	q := &VarsDirs{
		off: d.off, files: d.files, exts: d.exts, sink: usererr.Discard, merge: d.merge, quiet: true, stage: d.stage,
		answers: map[string]*answer{}, dirs: map[[2]string]*varsDir{},
	}
	if d.plugins != nil {
		q.plugins = asked{d}
	}
	return q
}

// DropPlugins makes a new reader leave out the vars plugins in Python.
func (d *VarsDirs) DropPlugins() {
	if d != nil {
		d.plugins = nil
	}
}

// asked are the vars plugins of a reader with their answers.
type asked struct{ d *VarsDirs }

func (a asked) HasVars() int                            { return a.d.plugins.HasVars() }
func (a asked) Vars(q VarsQuery) ([]*value.Dict, error) { return a.d.ask(q) }

// load returns the variables of the files of a host or group below base
// (base/group_vars/NAME, .yml, .yaml, .json, or a directory of them), later ones
// over earlier ones; nil when there are none.
func (d *VarsDirs) load(base, kind, name string) (*value.Dict, error) {
	if name == "" || name[0] == '/' || d.off {
		return nil, nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	dir := d.dir(base, kind)
	if dir.names == nil {
		return nil, nil
	}
	if r, ok := dir.results[name]; ok {
		return r.vars, r.err
	}
	var r varsResult
	read := d.files.LoadFile
	if d.quiet {
		read = d.files.LoadQuietly
	}
	names := dir.names
	if d.files.NoFastPaths || fileid.Stat(dir.path) != dir.id { // a task may have added files
		names = nil
	}
	for _, file := range d.find(dir.path, name, names) {
		v, _, err := read(file)
		if err == nil && value.Truth(v) {
			vars, ok := v.(*value.Dict)
			if !ok {
				err = usererr.New(usererr.Parser, value.Pos{},
					"Could not process %s: failed to combine variables, expected dicts but got a 'dict' and a '%s'.",
					value.Repr(file), value.TaggedName(v))
			} else {
				r.vars = d.trace.Combine(r.vars, vars, d.merge)
				r.files = append(r.files, vars)
			}
		}
		if err != nil {
			r.vars, r.err = nil, during(usererr.New(usererr.Parser, value.Pos{}, "%s", err))
			break
		}
	}
	dir.results[name] = r
	return r.vars, r.err
}

// mergeGroups merges the files of groups that load has read, one file after the other, as
// ansible-core does under hash_behaviour=merge. Merging the files of each group first would differ
// where a value that is not a mapping lies between two mappings.
func (d *VarsDirs) mergeGroups(base string, names []string) *value.Dict {
	d.mu.Lock()
	defer d.mu.Unlock()
	dir := d.dir(base, "group_vars")
	key := strings.Join(names, "\x00")
	if vars := dir.merged[key]; vars != nil {
		return vars
	}

	var vars *value.Dict
	for _, name := range names {
		for _, file := range dir.results[name].files {
			vars = d.trace.Combine(vars, file, true)
		}
	}
	dir.merged[key] = vars
	return vars
}

// dir returns base/kind, which is listed once. d is locked.
func (d *VarsDirs) dir(base, kind string) *varsDir {
	key := [2]string{filepath.Clean(base), kind}
	if dir := d.dirs[key]; dir != nil {
		return dir
	}
	dir := &varsDir{path: filepath.Join(base, kind), results: map[string]varsResult{}, merged: map[string]*value.Dict{}}
	if id := fileid.Stat(dir.path); id.Settled() {
		dir.id = id
	}
	if dir.names = d.list(dir.path, kind); dir.names != nil {
		if real, err := filepath.EvalSymlinks(base); err == nil {
			dir.path = filepath.Join(real, kind)
		}
	}
	d.dirs[key] = dir
	return dir
}

// list reads a vars directory's names, so that thousands of hosts without a
// file cost one look.
func (d *VarsDirs) list(dir, kind string) map[string]bool {
	st, err := os.Stat(dir)
	if err != nil {
		return nil
	}
	if !st.IsDir() {
		usererr.Warn(d.sink, "Found %s that is not a directory, skipping: %s", kind, dir)
		return nil
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil
	}
	names := make(map[string]bool, len(entries))
	for _, e := range entries {
		names[e.Name()] = true
	}
	return names
}

// find returns the files of a name: what has exactly that name, else what has
// it with a known extension; a directory stands for the files in it. names are the
// entries of dir, nil if they are not known.
func (d *VarsDirs) find(dir, name string, names map[string]bool) []string {
	for _, ext := range append([]string{""}, d.exts...) {
		if names != nil && !strings.Contains(name, "/") && !names[name+ext] {
			continue
		}
		path := filepath.Join(dir, name+ext)
		if st, err := os.Stat(path); err == nil {
			if st.IsDir() {
				return d.walk(path, 0)
			}
			return []string{path}
		}
	}
	return nil
}

// walk returns the variable files below a directory in order.
func (d *VarsDirs) walk(dir string, depth int) []string {
	if depth > maxDirDepth {
		return nil
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil
	}
	var out []string
	for _, e := range entries {
		name := e.Name()
		if strings.HasPrefix(name, ".") || strings.HasSuffix(name, "~") {
			continue
		}
		path := filepath.Join(dir, name)
		st, err := os.Stat(path)
		if err != nil {
			continue
		}
		switch ext := filepath.Ext(name); {
		case st.IsDir() && ext == "":
			out = append(out, d.walk(path, depth+1)...)
		case !st.IsDir() && (ext == "" || slices.Contains(d.exts, ext)):
			out = append(out, path)
		}
	}
	return out
}
