package observe

import (
	"cmp"
	"maps"
	"path/filepath"
	"slices"

	"volant/hostagent/undo/resource"
	"volant/internal/fileid"
	"volant/wire"
)

// ByOther begins the resource.Observation.Unrestorable of a file that another process wrote.
const ByOther = "changed by another process"

func differ(a, b *entry) bool {
	switch {
	case a == nil || b == nil:
		return a != b
	case a.unread != "" || b.unread != "":
		return a.id != b.id
	}
	return !a.state().Equal(b.state())
}

// unknown reports that a directory may have changed.
func unknown(dir, why string) resource.Observation {
	return resource.Observation{
		Kind: wire.ChangeFile, Name: dir, Unrestorable: why,
		Before: resource.State{Data: []byte("before"), Summary: "not read"}, After: resource.State{Data: []byte("after"), Summary: "not read"},
	}
}

// difference returns the changes of a span: removals with a directory after its entries, then the
// others with a directory before its entries. foreign has the paths that other processes changed.
func (t *tree) difference(s *span, overlap overlap, foreign map[string]string) []resource.Observation {
	var removed, others []resource.Observation
	lost := map[fileid.ID]string{} // files that will not come back under their old names
	for _, path := range slices.Sorted(maps.Keys(s.before)) {
		before, after := s.before[path], t.entries[path]
		if !differ(before, after) || t.belowUnread(s, path) {
			continue
		}
		why, byOther := s.obstacle(path, before, after, foreign)
		o := resource.Observation{Kind: wire.ChangeFile, Name: path, Unrestorable: cmp.Or(overlap.all, why), ByOther: byOther && overlap.all == ""}
		if o.Unrestorable == "" && overlap.shared && t.shared(s, path) {
			o.Unrestorable = overlapped
		}
		if who, ok := foreign[path]; ok && who != inferred { // the inference does not cover this process's own writes
			o.Foreign, o.ByOther, o.Unrestorable = true, true, ByOther+who
		}
		o.Anonymous = t.anonymous(path)
		o.Directory = t.stateBefore(s, filepath.Dir(path))
		if after != nil {
			o.After = after.state()
		}
		skip := t.volatile(path, before, after)
		if before != nil {
			o.Before = before.state()
			if !before.dir && (skip || o.Unrestorable != "") {
				lost[before.identity()] = path
			}
		}
		if skip {
			continue
		}
		if o.Unrestorable == "" && before != nil {
			o.Load = before.read.oldContent
		}
		if after == nil {
			removed = append(removed, o)
		} else {
			others = append(others, o)
		}
	}
	for i, o := range others {
		// Undoing half of a rename would delete the only copy.
		if from := lost[t.entries[o.Name].identity()]; from != "" && from != o.Name && o.Unrestorable == "" {
			others[i].Load, others[i].Unrestorable = nil, "it was moved from "+from+", which cannot be restored"
		}
	}
	slices.Reverse(removed)
	return t.withTruncated(s, append(removed, others...))
}

// stateBefore returns the state that a path had when a span began, if it was read.
func (t *tree) stateBefore(s *span, path string) resource.State {
	e, readAgain := s.before[path]
	if !readAgain {
		e = t.entries[path]
	}
	if e == nil || e.read == nil {
		return resource.State{}
	}
	return e.read.state
}

// shared reports whether another user could have changed a file, and the kernel would not have told.
func (t *tree) shared(s *span, path string) bool {
	if t.watch != nil && t.watch.source == (fanotify{}) {
		return false
	}
	dir := filepath.Dir(path)
	return slices.ContainsFunc([]*entry{s.before[path], s.before[dir], t.entries[dir]}, func(e *entry) bool { return e != nil && e.shared })
}

// identity is what a rename keeps of a file.
func (e *entry) identity() fileid.ID {
	id := e.id
	id.Ctime = 0
	return id
}

// withTruncated adds the directories that are beyond the limit to the changes of a task that has any.
func (t *tree) withTruncated(s *span, found []resource.Observation) []resource.Observation {
	if len(found) == 0 {
		return nil
	}
	var dirs []string
	for path, e := range t.entries {
		if e.truncated {
			if before, ok := s.before[path]; !ok || !differ(before, e) {
				dirs = append(dirs, path)
			}
		}
	}
	slices.Sort(dirs)
	for _, dir := range dirs[:min(len(dirs), 10)] {
		found = append(found, unknown(dir, t.entries[dir].unread))
	}
	return found
}

// belowUnread reports whether a directory above path was not listed, before or after. Whether the
// path existed then is unknown, and that directory is reported instead.
func (t *tree) belowUnread(s *span, path string) bool {
	for path != t.root && path != "/" {
		path = filepath.Dir(path)
		for _, e := range []*entry{s.before[path], t.entries[path]} {
			if e != nil && e.unread != "" && (e.dir || e.id == fileid.ID{}) {
				return true
			}
		}
	}
	return false
}

// obstacle says why a change cannot be restored, or is "". byOther is as in
// resource.Observation.
func (s *span) obstacle(path string, before, after *entry, foreign map[string]string) (why string, byOther bool) {
	if withinAny(path, s.remounted) {
		return "a file system was mounted or unmounted there, or the tracked directory was moved", false
	}
	for at, below := path, ""; at != below; at, below = filepath.Dir(at), at {
		if who, ok := foreign[at]; ok {
			return ByOther + who, true
		}
	}
	if before != nil && before.unread != "" {
		return before.unread, false
	}
	if before != nil && before.read.partial {
		return notKept, false
	}
	if after == nil {
		return "", false
	}
	if user := s.tree.user; user != 0 && int64(after.uid) != user && (before == nil || before.id.Ino != after.id.Ino) {
		return ByOther + " (of another user)", true
	}
	return after.unread, false
}
