package undo

import (
	"context"
	"maps"
	"path/filepath"
	"slices"

	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/wire"
)

// Modification times. Programs sort and prune by them, as deployment roles do with releases. They
// are not part of a state, so a time is never an item and never a conflict. After the entries of a
// step, each file gets back the time that it had before the step, if it still had the time that
// the step left.

// kindTimes is the kind of the entry that holds the times of a step. It is the last of an end
// frame, and history.decrypt takes it out.
const kindTimes wire.ChangeKind = "times"

// timeChange is what a sub-task did to the time of a file or directory.
type timeChange struct {
	_             struct{} `cbor:",toarray"`
	Path          []byte
	Before, After files.Modified
}

// timeNotes are the times that a Recorder has found before its sub-task changed them.
type timeNotes struct {
	first map[string]files.Modified
	set   []string // the paths whose times an undo has set
	step  int64    // the time of the step that the undo reverses
}

func (n *timeNotes) note(path string, m files.Modified) {
	if n.first == nil {
		n.first = map[string]files.Modified{}
	}
	if _, known := n.first[path]; !known {
		n.first[path] = m
	}
}

// noteDescribed notes the times of a file that is about to change, and of its directory.
func (n *timeNotes) noteDescribed(e *entry) {
	if e.Kind != wire.ChangeFile || e.Unknown {
		return
	}

	n.note(e.Name, files.ModifiedIn(e.Before))
	dir := filepath.Dir(e.Name)
	if _, known := n.first[dir]; !known && !e.Metadata {
		n.note(dir, files.ModifiedNow(dir))
	}
}

// noteObserved notes the directories of what a program has changed. A description may have come
// before or after the program, so the earlier time counts.
func (n *timeNotes) noteObserved(seen []resource.Observation) {
	for _, o := range seen {
		if o.Kind != wire.ChangeFile || !o.Directory.Exists() {
			continue
		}

		dir, m := filepath.Dir(o.Name), files.ModifiedIn(o.Directory)
		n.note(dir, m)
		if m.Earlier(n.first[dir]) {
			n.first[dir] = m
		}
	}
}

// changes returns the times that the states of the settled entries lack: those of their
// directories, and of the files whose state has stayed the same. Such files count only if touched
// is true, so that a converged task still writes nothing.
func (n *timeNotes) changes(entries []*entry, touched bool) (list []timeChange) {
	if n.first == nil {
		return nil
	}

	paths := map[string]bool{}
	for _, path := range n.set {
		paths[path] = true
	}
	for _, e := range entries {
		switch {
		case e.Kind != wire.ChangeFile:
		case !e.unchanged():
			dir := filepath.Dir(e.Name)
			paths[dir] = paths[dir] || !e.Metadata
		case touched && files.ModifiedIn(e.Before) != files.ModifiedIn(e.After):
			paths[e.Name] = true
		}
	}

	for _, path := range slices.Sorted(maps.Keys(paths)) {
		if before := n.first[path]; paths[path] && before.Type != 0 {
			list = append(list, timeChange{Path: []byte(path), Before: before, After: files.ModifiedNow(path)})
		}
	}
	return list
}

// withTimes returns the content of an end frame: the entries, followed by one of kindTimes.
func (r *Recorder) withTimes() []*entry {
	if len(r.times) == 0 {
		return r.entries
	}

	e := &entry{Kind: kindTimes, Times: r.times, PutBack: r.putBack}
	if r.timeNotes.step != 0 {
		e.Intent = &intent{Step: r.timeNotes.step}
	}
	return append(slices.Clip(r.entries), e)
}

// copyTimes records the times of a step of another log.
func (r *Recorder) copyTimes(s *step) {
	if s.times == nil {
		return
	}

	r.times, r.putBack = s.times.Times, s.times.PutBack
	if s.times.Intent != nil {
		r.timeNotes.step = s.times.Intent.Step
	}
}

// takeTimes takes the times out of the entries of an end frame.
func (s *step) takeTimes() {
	if last := len(s.entries) - 1; last >= 0 && s.entries[last].Kind == kindTimes {
		s.times, s.entries = s.entries[last], s.entries[:last]
		s.times.step = s
	}
}

// timeChanges returns the times that a step has changed, by path. The logs of 0.3.0 to 0.5.0 have
// only those in the states of the entries.
func (s *step) timeChanges() map[string]timeChange {
	changes := map[string]timeChange{}
	for _, e := range s.entries {
		if e.Kind != wire.ChangeFile || e.Reversal == wire.ReversalNone || !e.settled {
			continue
		}

		c, known := changes[e.Name]
		if !known {
			c.Before = files.ModifiedIn(e.Before)
		}
		c.After = files.ModifiedIn(e.After)
		changes[e.Name] = c
	}
	if s.times != nil {
		for _, c := range s.times.Times {
			changes[string(c.Path)] = c
		}
	}
	return changes
}

// restoringTimes calls restore, which reverses the entries of a step, and then restores the step's
// times. It is called within undoer.recorded.
func (u *undoer) restoringTimes(ctx context.Context, s *step, restore func()) {
	if u.opt.Check {
		restore()
		return
	}

	changes, found := s.timeChanges(), map[string]files.Modified{}
	for path, c := range changes {
		if c.Before.Type != 0 {
			found[path] = files.ModifiedNow(path)
		}
	}
	if u.recorder != nil {
		u.recorder.timeNotes.step = s.time
	}
	before := u.restoredFiles
	restore()

	staying := u.stayingNames(s)
	for _, path := range slices.Sorted(maps.Keys(found)) {
		c := changes[path]
		// An interrupted attempt leaves a removed tree half restored, and with new times.
		rebuilt := c.After.Type != c.Before.Type && u.restoredFiles > before
		isOwn := found[path] == c.After || rebuilt || u.createdAgain(path, s, found[path])
		if isOwn && !staying[path] && ctx.Err() == nil {
			u.restoreTime(ctx, s, path, c.Before)
		}
	}
}

// createdAgain reports whether s removed the file at path, and a later step created one there with
// the time m. If the two files have the same state, the undo reverses neither step, and only the
// time remains to be restored.
func (u *undoer) createdAgain(path string, s *step, m files.Modified) bool {
	chain := u.chains[subject{wire.ChangeFile, path}]
	next := slices.IndexFunc(chain, func(e *entry) bool { return e.step.time > s.time })
	if next < 1 || chain[next-1].step != s || fileType(chain[next-1].After) == m.Type {
		return false
	}
	return slices.ContainsFunc(chain[next:], func(e *entry) bool {
		return fileType(e.Before) != m.Type && files.ModifiedIn(e.After) == m
	})
}

// stayingNames returns the directories in which a step has added or removed a name for good.
func (u *undoer) stayingNames(s *step) map[string]bool {
	dirs := map[string]bool{}
	for _, e := range s.entries {
		if e.Kind != wire.ChangeFile || e.Before.Exists() == e.After.Exists() {
			continue
		}

		exists := files.ModifiedNow(e.Name).Type != 0
		if exists != e.Before.Exists() && exists != u.chains[e.subject()][0].Before.Exists() {
			dirs[filepath.Dir(e.Name)] = true
		}
	}
	return dirs
}

// restoreTime sets the time of a file, unless the file stays as the run left it.
func (u *undoer) restoreTime(ctx context.Context, s *step, path string, to files.Modified) {
	now := files.ModifiedNow(path)
	kept := wire.Keeps(u.req.Kept, wire.Change{Kind: wire.ChangeFile, Name: path})
	if now == to || now.Type != to.Type || kept || !u.isRestored(ctx, s, path) {
		return
	}

	if r := u.recorder; r != nil && u.enlist(r) == nil {
		r.mu.Lock()
		r.timeNotes.note(path, now)
		r.timeNotes.set = append(r.timeNotes.set, path)
		r.mu.Unlock()
	}
	_ = files.SetModified(path, to) // only the owner may, and the file works without it
}

// isRestored reports whether a file has the state that it had before a step, or before the run.
func (u *undoer) isRestored(ctx context.Context, s *step, path string) bool {
	chain := u.chains[subject{wire.ChangeFile, path}]
	i := slices.IndexFunc(chain, func(e *entry) bool { return e.step == s })
	if i < 0 {
		return true
	}

	now, err := u.kinds.of(chain[i]).Read(ctx, path, nil)
	return err == nil && (now.Equal(chain[i].Before) || now.Equal(chain[0].Before))
}
