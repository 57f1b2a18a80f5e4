package undo

import (
	"context"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/files"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// Bounds of a cache that is removed with its directory. A larger one stays.
const (
	maxCacheEntries = 5000
	maxCacheBytes   = 32 << 20
)

// adoptCaches treats the caches that programs have written into the run's new directories as part
// of those directories. They are then saved and removed like any other new file.
func (p *plan) adoptCaches(ctx context.Context) {
	for _, s := range p.sim.h.steps {
		var entries []*entry
		for _, e := range s.entries {
			entries = append(entries, e)
			if !p.createsDirectory(e) {
				continue
			}
			usage.Walk(ctx, e.Name, 1, maxCacheEntries, func(path string, found fs.DirEntry) bool {
				if found.IsDir() && usage.IsCache(found.Name()) {
					entries = append(entries, p.adoptCache(ctx, e, path)...)
				}
				return false
			})
		}
		s.entries = entries
	}
}

// createsDirectory reports whether a task made a directory that is still at its place.
func (p *plan) createsDirectory(e *entry) bool {
	created := e.Kind == wire.ChangeFile && !e.Before.Exists() && p.sim.chains[e.subject()][0] == e
	if !created || e.Reversal == wire.ReversalNone || !isDir(e.After) {
		return false
	}
	return usage.IsDir(e.Name) && files.Resolve(e.Name) == e.Name
}

// adoptCache returns entries for the files of a cache that the run has none for.
func (p *plan) adoptCache(ctx context.Context, parent *entry, dir string) (added []*entry) {
	paths, complete := files.Walk(dir, maxCacheEntries)
	if !complete || !removableCache(paths) {
		return nil
	}

	for _, path := range paths {
		key := subject{wire.ChangeFile, path}
		now, err := files.Kind{}.Read(ctx, path, nil)
		if err != nil || len(p.sim.preview.others[key]) > 0 {
			continue
		}
		if chain := p.sim.chains[key]; len(chain) > 0 {
			if last := chain[len(chain)-1]; strings.HasSuffix(path, ".pyc") && isRegular(last.After) {
				last.After = now // Python has compiled it again
			}
			continue
		}

		e := &entry{
			Kind: wire.ChangeFile, Name: path, After: now, Reversal: wire.ReversalExact,
			Task: parent.Task, Private: parent.Private, NoDiff: true, settled: true, step: parent.step,
		}
		p.sim.chains[key] = []*entry{e}
		p.caches[path] = true
		added = append(added, e)
	}
	return added
}

// removableCache reports whether the files are few enough to be saved, and the user may remove
// them.
func removableCache(paths []string) bool {
	var size int64
	for _, path := range paths {
		if st := usage.Stat(path); st != nil {
			size += st.Size
		}
	}
	protected := func(path string) bool { return unix.Access(filepath.Dir(path), unix.W_OK) != nil }
	return size <= maxCacheBytes && !slices.ContainsFunc(paths, protected)
}
