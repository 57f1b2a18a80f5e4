package undo

import (
	"cmp"
	"context"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/internal/fileid"
	"volant/internal/mounts"
	"volant/wire"
)

// maxLaterItems bounds the changes of later runs whose needs are kept.
const maxLaterItems = 20000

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

// addLaterRuns names the later runs that cause conflicts, and adds their other changes, whose needs stay.
// Changes that have been undone or overwritten since do not count.
func (p *plan) addLaterRuns(ctx context.Context, d *directory, log string) {
	if len(p.sim.h.steps) == 0 {
		return
	}
	p.runs = runSummaries{}
	changes := readLater(ctx, d, log, p.sim.req.Run, p.sim.h.steps[0].time, p.runs)
	keepRewritten(p)
	maps.DeleteFunc(changes, func(s subject, c laterChange) bool {
		return c.undo || s.kind == wire.ChangeFile && (mounts.Current().Holds(s.name) || !stands(s.name, c.stamp))
	})
	for s, c := range changes {
		if s.kind == wire.ChangeFile && !c.incidental {
			p.runs[c.run].standing = true
			if c.overrides { // even if it went back to the state that this run left
				keepForLater(p, s, c.run)
			}
		}
	}
	rank := func(s subject) int { // services and configuration come first, since only so many are examined
		if s.kind != wire.ChangeFile || strings.HasPrefix(s.name, "/etc/") {
			return 0
		}
		return 1
	}
	subjects := slices.SortedFunc(maps.Keys(changes), func(a, b subject) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(changes[b].time, changes[a].time), cmp.Compare(a.name, b.name), cmp.Compare(a.kind, b.kind))
	})
	for _, s := range subjects[:min(len(subjects), maxLaterItems)] {
		run := changes[s].run
		p.blameLater(s, run, "the later run "+run+" changed it")
		it := decide.Item{Key: decide.Key{Kind: s.kind, Name: s.name}, Origin: decide.LaterRun, Run: run}
		_, own := p.index[s]
		switch {
		case s.kind == wire.ChangeFile:
			for dir := filepath.Dir(s.name); len(dir) > 1; dir = filepath.Dir(dir) {
				p.blameLater(subject{s.kind, dir}, run, "the later run "+run+" has files in it")
			}
			if !own && !system.Owns(s.name) && !changes[s].incidental {
				p.addForeignFacts(&it)
				p.host.Items = append(p.host.Items, it)
			}
		case s.kind == wire.ChangeCheckout:
			p.keepClone(s.name, run)
		case p.runs[run].standing && (s.kind == wire.ChangeRestart || s.kind == wire.ChangeReload || s.kind == wire.ChangeUnit):
			p.host.Items = append(p.host.Items, it)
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

// blameLater gives a conflict the reason that names a later run.
func (p *plan) blameLater(s subject, run, reason string) {
	i, ok := p.index[s]
	if !ok {
		return
	}
	if it := &p.host.Items[i]; it.Obstacle != nil && it.Obstacle.Status == wire.UndoConflict && it.Run == "" {
		it.Run, it.Obstacle.Reason = run, reason
	}
}
