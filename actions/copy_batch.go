package actions

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"volant/controller/project/compat"
	"volant/internal/procs"
	"volant/internal/py"
	"volant/internal/py/value"
	"volant/stage"
)

// ErrNoTree is returned by TreeHost.Tree when nothing was done, and every entry
// is to be done by modules of its own.
var ErrNoTree = errors.New("the host does not support copying directory trees")

// TreeHost is a Host that may do a part of a directory in one sub-task.
type TreeHost interface {
	Host
	// Tree does the entries in turn, up to the first that fails, or that needs
	// a module of its own; files are staged only where they are lacking. args
	// are those of wire.TreeModule, files the contents of its files in order.
	Tree(ctx context.Context, args *value.Dict, files ...stage.File) (TreeAnswer, error)
}

// TreeAnswer is how far a part of a directory came.
type TreeAnswer struct {
	Done    int // entries that are finished
	Changed bool
	Failed  Result // of the entry behind them, nil when it did not fail
}

const (
	batchEntries = 1000     // of one sub-task
	batchBytes   = 64 << 20 // of their contents; a longer file goes alone
	maxLeft      = 8        // entries that needed modules of their own before all do
)

// step is one entry of a tree on its way: a source, or arguments for file.
type step struct {
	name string // below dest, of a file or directory
	src  *Source
	args *value.Dict
}

// batcher does the steps of one directory, many at once where the host can.
type batcher struct {
	*copier
	t     *tree
	host  TreeHost // nil: one by one
	ahead *step    // opened, but too big for the batch it was opened for
	left  int
	// nested says that the tree has directories. parents are those that hold a copied file and
	// are therefore left as they are; it is nil if every directory is a step.
	nested  bool
	parents map[string]bool
}

func (c *copier) batcher(t *tree) *batcher {
	b := &batcher{copier: c, t: t, nested: len(t.dirs) > 0}
	if host, ok := c.Host.(TreeHost); ok && len(t.files) != 1 && !c.follow && !strings.Contains(c.dest, "$") {
		b.host = host
	}
	if !c.Behavior.Has(compat.CopyLeavesParents) {
		return b
	}
	b.parents = map[string]bool{}
	switch {
	case option(c.args, "force", true):
		for _, f := range t.files {
			b.copied(f.to)
		}
		t.dirs = slices.DeleteFunc(t.dirs, func(d entry) bool { return b.parents[d.to] })
	case slices.ContainsFunc(directoryAttributes, func(name string) bool { return c.args.Lookup(name) != nil }):
		b.host = nil // a batch does not say which of its files existed
	}
	return b
}

// directoryAttributes are the options of copy that apply to directories.
var directoryAttributes = []string{"directory_mode", "owner", "group", "attributes", "seuser", "serole", "selevel", "setype"}

// copied notes the directories above a file.
func (b *batcher) copied(file string) {
	for dir := path.Dir(file); b.parents != nil && !b.parents[dir]; dir = path.Dir(dir) {
		b.parents[dir] = true
	}
}

func (b *batcher) len() int { return len(b.t.files) + len(b.t.dirs) + len(b.t.links) }

// step opens entry i.
func (b *batcher) step(i int) (*step, error) {
	if s := b.ahead; s != nil {
		b.ahead = nil
		return s, nil
	}
	t := b.t
	if i < len(t.files) {
		f := t.files[i]
		src, err := b.Controller.Open(f.from, option(b.args, "decrypt", true))
		if err != nil {
			return nil, err
		}
		b.wouldWrite(py.Join(b.dest, f.to), src)
		return &step{name: f.to, src: &src}, nil
	}
	if i -= len(t.files); i < len(t.dirs) {
		return &step{name: t.dirs[i].to, args: value.DictOf("path", py.Join(b.dest, t.dirs[i].to), "state", "directory",
			"mode", b.args.Lookup("directory_mode"), "recurse", false)}, nil
	}
	l := t.links[i-len(t.dirs)]
	args := value.DictOf("path", py.Join(b.dest, l.to), "src", l.from, "state", "link", "force", true)
	if b.nested {
		args.Set("follow", false)
	}
	return &step{args: args}, nil
}

// one does a step with modules of its own; a nil result means nothing was to be done.
func (b *batcher) one(ctx context.Context, s *step) (Result, error) {
	if s.src != nil {
		res, err := b.copyFile(ctx, opened(*s.src), s.name)
		if res != nil {
			b.copied(s.name)
		}
		return res, err
	}
	if b.parents[s.name] {
		return nil, nil
	}
	return b.Host.Module(ctx, "ansible.legacy.file", b.otherArgs(s))
}

// otherArgs are the file module's for a directory or link.
func (b *batcher) otherArgs(s *step) *value.Dict {
	args := b.fileModuleArgs()
	if m, _ := args.Str("mode"); m == "preserve" {
		args.Delete("mode")
	}
	if !s.args.Has("src") {
		args.Delete("src")
	}
	args.Update(s.args)
	return args
}

// some does steps from i on in one sub-task; all says that none of those it
// took is left.
func (b *batcher) some(ctx context.Context, i int) (ans TreeAnswer, all bool, err error) {
	var files []stage.File
	var steps []*step
	entries, size := &value.List{}, int64(0)
	for n := i; n < b.len() && len(steps) < batchEntries; n++ {
		s, err := b.step(n)
		if err != nil && len(steps) > 0 {
			break // said when it is its turn
		}
		if err != nil {
			return ans, false, err
		}
		if s.src != nil {
			if size += s.src.Size; size > batchBytes {
				b.ahead = s
				break
			}
			files = append(files, s.src.File)
			entries.Items = append(entries.Items, value.ListOf(s.name, s.src.SHA1, octal(s.src.Mode)))
		} else {
			entries.Items = append(entries.Items, b.otherArgs(s))
		}
		steps = append(steps, s)
	}
	if len(steps) < 2 {
		if len(steps) == 1 {
			b.ahead = steps[0]
		}
		return ans, false, nil
	}
	mode, _ := b.args.Str("mode")
	file := b.fileModuleArgs()
	file.Delete("src") // goes as _original_basename
	defer b.prefetch(i + len(steps))()
	ans, err = b.host.Tree(ctx, value.DictOf("dest", b.dest, "force", option(b.args, "force", true), "preserve", mode == "preserve",
		"copy", without(b.args, "content", "decrypt"), "file", file, "entries", entries), files...)
	if err != nil {
		b.ahead = nil
		return ans, false, err
	}
	if ans.Done < 0 || ans.Done > len(steps) || ans.Failed != nil && ans.Done == len(steps) {
		return ans, false, errors.New("the host reported more copied files than were requested")
	}
	if ans.Done < len(steps) {
		b.ahead = nil // of a later entry
		if s := steps[ans.Done]; ans.Failed == nil {
			b.ahead = s
		} else if s.src != nil {
			res := value.DictOf("diff", value.ListOf())
			res.Update(ans.Failed)
			if !present(res.Lookup("checksum")) {
				res.Set("checksum", s.src.SHA1)
			}
			ans.Failed = res
		}
		if b.left++; b.left > maxLeft && ans.Done < len(steps)/2 {
			b.host = nil
		}
	}
	return ans, ans.Done == len(steps), nil
}

// Prefetcher is a Controller that can hash a file before it is opened.
type Prefetcher interface {
	// Prefetch makes a later Open of a small file cheap. It is safe for concurrent use.
	Prefetch(path string)
}

// prefetch hashes the files of the batch that begins at i, while the host works on the one
// before. stop returns when it has ended.
func (b *batcher) prefetch(i int) (stop func()) {
	p, ok := b.Controller.(Prefetcher)
	if !ok || i >= len(b.t.files) {
		return func() {}
	}
	var stopped atomic.Bool
	var running sync.WaitGroup
	running.Go(func() {
		defer procs.All()()
		for _, f := range b.t.files[i:min(i+batchEntries, len(b.t.files))] {
			if !stopped.Load() {
				p.Prefetch(f.from)
			}
		}
	})
	return func() {
		stopped.Store(true)
		running.Wait()
	}
}

// run does every step until one fails, and returns its result. last is the
// result of the last that was done by a module of its own; the file's where there
// is only one.
func (b *batcher) run(ctx context.Context) (last, failed Result, changed bool, err error) {
	// The first entry goes alone: its modules find the interpreter.
	for i := 0; i < b.len(); i++ {
		for i > 0 && b.host != nil && i < b.len() {
			ans, all, err := b.some(ctx, i)
			if errors.Is(err, ErrNoTree) {
				b.host = nil
				break
			}
			if err != nil {
				return nil, nil, false, err
			}
			changed = changed || ans.Changed
			if i += ans.Done; ans.Failed != nil {
				return last, ans.Failed, changed, nil
			}
			if !all {
				break
			}
		}
		if i == b.len() {
			break
		}
		s, err := b.step(i)
		if err != nil {
			return nil, nil, false, err
		}
		res, err := b.one(ctx, s)
		switch {
		case err != nil:
			return nil, nil, false, err
		case res == nil: // there already, and we may not replace it
			continue
		case res.Bool("failed"):
			return last, res, changed, nil
		}
		if last == nil || s.src != nil || len(b.t.files) != 1 {
			last = res
		}
		changed = changed || res.Bool("changed")
	}
	return last, nil, changed, nil
}
