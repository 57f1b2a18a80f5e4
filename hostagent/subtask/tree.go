package subtask

import (
	"context"
	"crypto/sha1" //nolint:gosec // what ansible-core's modules compare
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strings"
	"syscall"

	"volant/hostagent/selinux"
	"volant/internal/fileio"
	"volant/internal/mounts"
	"volant/internal/py/value"
	"volant/stage"
	"volant/wire"
)

// tree is one sub-task of wire.TreeModule, which copies a directory in one exchange.
type tree struct {
	cwd        string
	dest       string
	force      bool
	preserve   bool
	copy       *value.Dict
	file       *value.Dict
	entries    []treeEntry
	changed    bool // an entry changed the host
	precedents precedents
	remote     mounts.Remote
	labeled    bool   // SELinux is enabled
	onlyPython string // why the native modules cannot set its labels
}

// treeEntry is a file, or arguments for the file module.
type treeEntry struct {
	name, sha1, mode string
	staged           string // path of the staged content; empty when the host has it
	other            *value.Dict
	size             int64
	found            state     // while staging; 0: not compared yet
	refreshed        bool      // compared in its turn
	absent           bool      // nothing has the name
	attrs            fileAttrs // of what has it
}

var errTree = errors.New("malformed arguments of " + wire.TreeModule)

func readTree(task *wire.Task, cwd string) (*tree, error) {
	a := task.Args.Dict
	if a == nil {
		return nil, errTree
	}
	t := &tree{cwd: cwd, force: a.Bool("force"), preserve: a.Bool("preserve"), remote: mounts.Current(), labeled: selinux.Enabled()}
	if t.labeled {
		t.onlyPython = selinux.Unsupported()
	}
	var ok [4]bool
	var list *value.List
	t.dest, ok[0] = a.Str("dest")
	t.copy, ok[1] = a.Lookup("copy").(*value.Dict)
	t.file, ok[2] = a.Lookup("file").(*value.Dict)
	list, ok[3] = a.Lookup("entries").(*value.List)
	if ok != [4]bool{true, true, true, true} {
		return nil, errTree
	}
	files := 0
	for _, e := range list.Items {
		var entry treeEntry
		switch e := e.(type) {
		case *value.Dict:
			entry.other = e
		case *value.List:
			if e.Len() != 3 || files >= len(task.Files) {
				return nil, errTree
			}
			for i, to := range []*string{&entry.name, &entry.sha1, &entry.mode} {
				text, ok := value.Text(e.Items[i])
				if !ok {
					return nil, errTree
				}
				*to = text
			}
			entry.size = task.Files[files].Size
			files++
		default:
			return nil, errTree
		}
		t.entries = append(t.entries, entry)
	}
	if files != len(task.Files) {
		return nil, errTree
	}
	return t, nil
}

// state tells what to do about a file.
type state int

const (
	stateKeep    state = iota + 1 // it exists, and force is off
	stateSame                     // the content is right
	stateDiffers                  // it must be written
	stateUnclear                  // only the stat module can tell
)

// path is where an entry's file belongs.
func (t *tree) path(e *treeEntry) string {
	path := t.dest + e.name
	if !filepath.IsAbs(path) {
		path = filepath.Join(t.cwd, path)
	}
	return path
}

func (t *tree) compare(e *treeEntry) state {
	if strings.ContainsAny(t.dest, "$\x00") || strings.ContainsAny(e.name, "$\x00") {
		return stateUnclear // a module would expand variables in it
	}
	path := t.path(e)
	if t.remote.Holds(path) {
		return stateUnclear
	}
	var st syscall.Stat_t
	err := syscall.Lstat(path, &st)
	e.absent, e.attrs = errors.Is(err, fs.ErrNotExist), attrsOf(&st)
	if t.labeled && err == nil {
		e.attrs.dev = st.Dev
		e.attrs.label, err = selinux.Label(path)
	}
	switch kind := st.Mode & syscall.S_IFMT; {
	case e.absent, errors.Is(err, syscall.ENOTDIR):
		return stateDiffers
	case err != nil, kind == syscall.S_IFDIR, fileio.Blocks(path, &st):
		return stateUnclear
	case !t.force:
		return stateKeep
	case kind != syscall.S_IFREG || st.Size != e.size:
		return stateDiffers
	}
	sum := sha1.New() //nolint:gosec // as above
	if err := fileio.CopyFile(sum, path, e.size+1); err != nil || hex.EncodeToString(sum.Sum(nil)) != e.sha1 {
		return stateDiffers
	}
	return stateSame
}

// stage puts the files that the host lacks into dir.
func (t *tree) stage(ctx context.Context, fetch stage.Fetch, task *wire.Task, dir *stage.Dir) error {
	if task.Check || t.onlyPython != "" {
		return nil
	}
	var want []stage.Hash
	var lacking []*treeEntry
	files := 0
	for i := range t.entries {
		e := &t.entries[i]
		if e.other != nil {
			continue
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if e.found = t.compare(e); e.found == stateDiffers {
			want, lacking = append(want, task.Files[files].Hash), append(lacking, e)
		}
		files++
	}
	if len(want) == 0 {
		return nil
	}
	return fetch(ctx, want, func(i int, r io.Reader) error {
		f, err := dir.Create(filepath.Ext(lacking[i].name))
		if err != nil {
			return err
		}
		_, err = stage.Receive(f, r, want[i], lacking[i].size)
		if cerr := f.Close(); err == nil {
			err = cerr
		}
		if err != nil {
			return fmt.Errorf("staging %s: %w", lacking[i].name, err)
		}
		lacking[i].staged = f.Name()
		return nil
	})
}

// run goes through the entries and runs the file or copy module where one is needed.
func (t *tree) run(ctx context.Context, runner Runner, env *Env, task *wire.Task) (*wire.Outcome, error) {
	done, left := 0, ""
	readOnly := true
	var failed *value.Dict
	for i := range t.entries {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		e := &t.entries[i]
		if t.followPrecedent(env, e) {
			done++
			continue
		}
		module, args, mark := t.step(task, e)
		if mark != "" {
			left = mark
			break
		}
		if module == "" { // no module is needed
			t.changed = t.changed || args != nil
			done++
			continue
		}
		out, err := t.runModule(ctx, runner, *env, nativeTask(task, module, args), e)
		if err != nil {
			return nil, err
		}
		if f := out.Fault; f != nil {
			if f.Started || f.Code == wire.FaultWouldAct {
				return out, nil
			}
			left = f.Text
			break
		}
		readOnly = readOnly && out.ReadOnly
		if res := out.Result.Dict; res.Bool("failed") {
			failed = res
			break
		}
		t.changed = t.changed || out.Result.Bool("changed")
		done++
	}
	d := value.DictOf("changed", t.changed, "done", int64(done))
	if left != "" {
		d.Set("left", left)
	}
	if failed != nil {
		d.Set("result", failed)
	}
	return &wire.Outcome{Result: wire.Dict{Dict: d}, Path: "native", ReadOnly: readOnly}, nil
}

// refresh compares a file in its turn, unless what staging found still holds.
func (t *tree) refresh(e *treeEntry) {
	if !e.refreshed && (e.found == 0 || t.changed) { // through a link, an earlier entry may be the same file
		e.found, e.refreshed = t.compare(e), true
	}
}

// step returns the module that an entry needs, and its arguments. Without a module, args is
// not nil if the entry would change in check mode. left tells why the controller has to do
// the entry and all after it.
func (t *tree) step(task *wire.Task, e *treeEntry) (module string, args *value.Dict, left string) {
	if t.onlyPython != "" {
		return "", nil, t.onlyPython
	}
	if e.other != nil {
		return "ansible.legacy.file", e.other, ""
	}
	t.refresh(e)
	switch e.found {
	case stateKeep:
		return "", nil, ""
	case stateSame:
		args = t.file.Clone()
		args.Set("dest", t.dest)
		args.Set("_original_basename", e.name)
		args.Set("recurse", false)
		args.Set("state", "file")
		module = "ansible.legacy.file"
	case stateDiffers:
		if task.Check {
			return "", value.NewDict(0), ""
		}
		if e.staged == "" {
			return "", nil, "it changed during the task"
		}
		args = t.copy.Clone()
		args.Set("src", e.staged)
		args.Set("dest", t.dest)
		args.Set("_original_basename", e.name)
		args.Set("follow", false)
		if !value.Truth(args.Lookup("checksum")) {
			args.Set("checksum", e.sha1)
		}
		module = "ansible.legacy.copy"
	default:
		return "", nil, "the path needs a module"
	}
	if t.preserve {
		args.Set("mode", e.mode)
	}
	return module, args, ""
}

// nativeTask is a sub-task for another module, which only a built-in module may run.
func nativeTask(task *wire.Task, module string, args *value.Dict) *wire.Task {
	one := *task
	one.Module, one.Args, one.Files, one.Python, one.Native, one.Then = module, wire.Dict{Dict: args}, nil, nil, true, nil
	options := value.NewDict(1)
	if task.Options.Dict != nil {
		options = task.Options.Clone()
	}
	options.Set("module_name", module)
	one.Options = wire.Dict{Dict: options}
	return &one
}
