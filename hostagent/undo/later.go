package undo

import (
	"cmp"
	"context"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"volant/internal/fileid"
	"volant/internal/mounts"
	"volant/wire"
)

// laterChange is the last change of a resource by a later run.
type laterChange struct {
	run  string
	time int64
	undo bool
	// incidental says that a package or another process made it, and not a task.
	incidental bool
	stamp      [3]int64 // of a file
	// overrides says that it replaced the change of another later run.
	overrides bool
}

// readLater reads from the plain parts of the logs what other runs changed after a time.
// It adds those runs, and run itself, to runs.
func readLater(ctx context.Context, d *directory, own, run string, since int64, runs runSummaries) map[subject]laterChange {
	changes, cbor := map[subject]laterChange{}, decoder()
	repeats := func(id string) bool { return runs[run] != nil && runs[id].playbook.same(runs[run].playbook) }
	var s scanner
	for _, log := range d.list(logSuffix) {
		if (log.name != own && log.modified.Add(fileid.Tick).UnixNano() < since) || ctx.Err() != nil {
			continue
		}
		f, err := d.open(log.name+logSuffix, unix.O_RDONLY)
		if err != nil { // it has just expired
			continue
		}
		s = scanner{file: f, size: log.size, buf: s.buf[:0]}
		s.each(func(f frame) {
			var h head
			if cbor.Unmarshal(f.plain, &h) != nil || h.Author == nil {
				return
			}
			runs.add(&h)
			if runs[h.Author.PutsBack] != nil { // the changes are that run's again; its log is older
				h.Author = &author{Run: h.Author.PutsBack}
				h.Undo = false
			}
			runs[h.Author.Run].noteChanges(&h)
			if h.Author.Run == run || h.Time <= since {
				return
			}
			add := func(s subject, b blamed, incidental bool) {
				if last := changes[s]; last.time <= h.Time {
					undo := h.Undo || strings.HasPrefix(h.Author.Task, "Undo run ") // the task of an undo in 0.3.0
					follows := last.run != "" && last.run != h.Author.Run && !last.undo
					repairsDrift := follows && b.Replaced != last.stamp[2] && repeats(last.run) && repeats(h.Author.Run)
					changes[s] = laterChange{
						run: h.Author.Run, time: h.Time, undo: undo, incidental: incidental, stamp: b.Stamp,
						overrides: follows && (!repairsDrift || last.overrides),
					}
				}
			}
			for _, b := range h.Files {
				add(subject{wire.ChangeFile, b.Change.Name}, b, b.Change.Observed && b.Change.Reversal == wire.ReversalNone)
			}
			for _, n := range h.Named {
				add(subject{n.Kind, n.Name}, blamed{}, false)
			}
		})
		_ = f.Close()
	}
	return changes
}

// addLaterRuns finds the items that later runs have changed or filled, and names those runs.
// Changes that have been undone or overwritten since do not count.
func (p *plan) addLaterRuns(ctx context.Context, d *directory, log string) {
	if len(p.sim.h.steps) == 0 {
		return
	}
	p.runs = runSummaries{}
	later := readLater(ctx, d, log, p.sim.req.Run, p.sim.h.steps[0].time, p.runs)
	addRewritten(p)
	maps.DeleteFunc(later, func(s subject, c laterChange) bool {
		return c.undo || s.kind == wire.ChangeFile && (mounts.Current().Holds(s.name) || !stands(s.name, c.stamp))
	})

	byName := func(a, b subject) int { return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.kind, b.kind)) }
	for _, s := range slices.SortedFunc(maps.Keys(later), byName) {
		c := later[s]
		p.blameLater(s, c.run)
		if s.kind == wire.ChangeCheckout {
			p.addUpdatedClone(s.name, c.run)
		}
		if s.kind != wire.ChangeFile || c.incidental {
			continue
		}

		p.runs[c.run].standing = true
		if c.overrides { // even if it went back to the state that this run left
			addChangedByLater(p, s, c.run)
		}
		if p.changedByRun(s.name) {
			continue
		}
		for dir := filepath.Dir(s.name); len(dir) > 1; dir = filepath.Dir(dir) {
			if p.created(dir) {
				p.host.Items[p.index[subject{s.kind, dir}]].Add(dependency("the later run " + c.run + " has files in it"))
			}
		}
	}
}

// stands reports whether a file is still as a change left it. A directory's entries may have changed.
func stands(name string, stamp [3]int64) bool {
	now := stampNow(name)
	if now == stamp {
		return true
	}
	var st unix.Stat_t
	return now[0] == stamp[0] && unix.Lstat(name, &st) == nil && st.Mode&unix.S_IFMT == unix.S_IFDIR
}

// blameLater names a later run as the evidence that a resource has changed since.
func (p *plan) blameLater(s subject, run string) {
	i, ok := p.index[s]
	if !ok {
		return
	}
	for n, f := range p.host.Items[i].Findings {
		if f.Cause == wire.CauseChangedSince {
			p.host.Items[i].Findings[n].Reason = "the later run " + run + " changed it"
		}
	}
}
