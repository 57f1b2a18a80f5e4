package undo

import (
	"context"
	"fmt"
	"os"
	"slices"

	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/wire"
)

// maxTree bounds the entries of a tree that are saved.
const maxTree = 100000

// saveTree saves a path and what is below it, or nothing of it.
func (r *Recorder) saveTree(ctx context.Context, c resource.Change) {
	root := files.Resolve(c.Name)
	c.Name = root
	r.announce(c)
	paths, complete := files.Walk(root, maxTree)
	held := r.holds(c)
	var err error
	if !complete {
		err = fmt.Errorf("the directory cannot be read or has more than %d entries", maxTree)
	} else if len(paths) > 1 && !held {
		err = r.reserveTree(paths, c.Metadata)
	}
	if err != nil {
		r.opaque(ctx, root, notSaved(err)).unsaved = err
		return
	}
	if len(paths) == 0 {
		paths = []string{root}
	}
	for _, path := range paths {
		r.save(ctx, resource.Change{Kind: c.Kind, Name: path, Metadata: c.Metadata, Keys: c.Keys, Tentative: held}).inTree = true
	}
	if r.out.tree != nil {
		r.flushFile(r.out.tree)
		r.out.tree = nil
	}
	if !r.inSavedTree(root) {
		r.trees = append(r.trees, root)
	}
}

// opaque adds the change of a tree whose entries are not known.
func (r *Recorder) opaque(ctx context.Context, root, why string) *entry {
	e := r.add(&entry{Kind: wire.ChangeFile, Name: root, Metadata: true, Unknown: true, Reversal: wire.ReversalNone, Note: why})
	e.Before, _ = r.kinds.of(e).Read(ctx, root, nil) // only for its summary
	r.put(e)
	return e
}

// reserveTree makes room for a tree. A large one gets a single content file, so that it is kept or given up as a whole.
func (r *Recorder) reserveTree(paths []string, metadata bool) error {
	const perEntry = 700 // bytes of frames, besides the path
	var records, content int64
	for _, path := range paths {
		records += perEntry + 3*int64(len(path))
		if st, err := os.Lstat(path); err == nil && st.Mode().IsRegular() && !metadata {
			content += st.Size()
		}
	}
	file := r.fileFor(content)
	err := r.reserve(records+content, file != nil)
	if err == nil {
		r.out.tree = file
	}
	return err
}

func (r *Recorder) inSavedTree(path string) bool {
	return slices.ContainsFunc(r.trees, func(root string) bool { return within(path, root) })
}

// addNewPaths adds what has appeared in the described trees.
func (r *Recorder) addNewPaths(ctx context.Context) {
	for _, root := range r.trees {
		paths, complete := files.Walk(root, maxTree)
		if !complete {
			r.opaque(ctx, root, "the directory cannot be read or has too many entries")
			continue
		}
		top := r.latest[subject{wire.ChangeFile, root}]
		at := slices.Index(r.entries, top) + 1
		known := len(r.entries)
		for _, path := range paths {
			if r.latest[subject{wire.ChangeFile, path}] == nil {
				r.add(&entry{Kind: wire.ChangeFile, Name: path, Reversal: wire.ReversalExact, ContentFile: top.ContentFile})
			}
		}
		r.entries = slices.Concat(r.entries[:at], r.entries[known:], r.entries[at:known])
	}
}
