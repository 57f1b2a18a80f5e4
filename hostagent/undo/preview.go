package undo

import (
	"context"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/internal/capped"
	"volant/wire"
)

// maxDiffBytes bounds the content in the differences of one reply.
const maxDiffBytes = 8 << 20

// preview is what the simulation of an undo has changed so far. It is empty while a plan is carried out.
type preview struct {
	states  map[subject]*entry // the resource would be as it was before this entry
	gone    map[string]bool    // see resource.Restoration.Gone
	removed map[string]bool    // likewise, by another store, or with their packages or mounts
	mounts  []string           // mount points whose files would be others by now
	linked  map[string]*entry  // restored entries of files with several names, by their old state
	// crowded has the directories in which other stores restore more files than a request can list.
	crowded map[string]bool
	homes   []string             // whose files would have another owner by now
	stops   bool                 // a service would be stopped
	others  map[subject][]string // summaries of the states that other stores would restore
}

func newPreview(others []wire.Change) preview {
	p := preview{states: map[subject]*entry{}, gone: map[string]bool{}, removed: map[string]bool{}, others: map[subject][]string{}}
	p.linked, p.crowded = map[string]*entry{}, map[string]bool{}
	for _, c := range others {
		if c.Kind == wire.ChangeFile && len(others) > wire.MaxChanges/2 {
			p.crowded[filepath.Dir(c.Name)], p.crowded[c.Name] = true, true
		}
		s := subject{c.Kind, c.Name}
		p.others[s] = append(p.others[s], c.Before)
		if c.Kind == wire.ChangeFile && (c.Before == "" || c.After == "") {
			p.removed[c.Name] = true
		}
	}
	return p
}

func (p *preview) restored(e *entry, from resource.State) {
	if p.states == nil {
		return
	}
	p.states[e.subject()] = e
	if e.Kind == wire.ChangeFile && files.Linked(e.Before) {
		p.linked[string(e.Before.Data)] = e
	}
	switch {
	case e.Kind == wire.ChangeUser:
		if home := system.HomeThatChangesOwner(from, e.Before); home != "" {
			p.homes = append(p.homes, home)
		}
	case e.Kind == wire.ChangeFile && fileType(from) != fileType(e.Before):
		p.gone[e.Name] = true
	case e.Kind == wire.ChangeUnit:
		p.stops = true
	case e.Kind == wire.ChangeMount && system.Remounts(from, e.Before):
	case e.Kind == wire.ChangeMount:
		p.mounts = append(p.mounts, e.Name)
		for _, dir := range system.CreatedForMount(e.Name, e.Before) {
			p.removed[dir] = true
		}
		maps.DeleteFunc(p.states, func(s subject, _ *entry) bool { return s.kind == wire.ChangeFile && within(s.name, e.Name) })
	}
}

// isGone reports whether a file would be removed or replaced by now. A service takes its sockets, locks and PID files with it.
func (p *preview) isGone(path string) bool {
	runtime := within(filepath.Dir(path), "/run") && filepath.Dir(path) != "/run" || slices.Contains([]string{"lock", "pid", "sock", "socket"}, path[strings.LastIndexAny(path, "./")+1:])
	return p.gone[path] || p.removed[path] || p.hidden(filepath.Dir(path)) || p.crowded[filepath.Dir(path)] || p.stops && runtime
}

// hidden reports whether a path would be on another file system by now, where it cannot be examined yet.
func (p *preview) hidden(path string) bool {
	return slices.ContainsFunc(p.mounts, func(point string) bool { return within(path, point) })
}

// unforeseeable reports whether the undo of other resources would have changed a file by now, in a way that is not simulated.
func (p *preview) unforeseeable(e *entry) bool {
	if e.Kind != wire.ChangeFile || !e.settled || p.states == nil {
		return false
	}
	other := p.linked[string(e.After.Data)]
	return other != nil && other.Name != e.Name && (files.Linked(e.After) || files.SameInode(other.Before, e.After)) || slices.ContainsFunc(p.homes, func(home string) bool { return within(e.Name, home) })
}

// inUnlistedDirectory reports whether another store may have changed a file without saying so.
func (p *preview) inUnlistedDirectory(e *entry) bool {
	for dir := filepath.Dir(e.Name); e.Kind == wire.ChangeFile && e.settled && len(p.crowded) > 0 && len(dir) > 1; dir = filepath.Dir(dir) {
		if p.crowded[dir] && len(p.others[subject{e.Kind, dir}]) > 0 {
			return true
		}
	}
	return false
}

// belowGone reports whether a directory above a file would have been removed or created.
func (p *preview) belowGone(e *entry) bool {
	for dir := filepath.Dir(e.Name); e.Kind == wire.ChangeFile && len(p.gone) > 0 && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if p.gone[dir] {
			return true
		}
	}
	return false
}

// current returns the state of an entry's resource, or in check mode the one that it would have by now.
func (u *undoer) current(ctx context.Context, e *entry) (resource.State, error) {
	p := &u.preview
	switch later := p.states[e.subject()]; {
	case e.settled && slices.Contains(p.others[e.subject()], e.After.Summary) && later != e:
		return e.After, nil
	case later != e && p.unforeseeable(e):
		return e.After, nil
	case later != nil:
		return later.Before, nil
	case e.Kind == wire.ChangeFile && e.settled && p.hidden(e.Name):
		return e.After, nil
	case p.belowGone(e):
		return resource.State{}, nil
	}
	now, err := u.kinds.of(e).Read(ctx, e.Name, nil)
	if err == nil && p.inUnlistedDirectory(e) && !slices.ContainsFunc(u.earlier(e), now.Equal) {
		return e.After, nil // the undo itself compares again
	}
	return now, err
}

// private reports whether any task with no_log changed the resource of e.
func (u *undoer) private(e *entry) bool {
	return slices.ContainsFunc(u.chains[e.subject()], func(e *entry) bool { return e.Private })
}

// hidesDiff reports whether any task with no_log or diff: false changed the resource of e.
func (u *undoer) hidesDiff(e *entry) bool {
	return slices.ContainsFunc(u.chains[e.subject()], func(e *entry) bool { return e.Private || e.NoDiff })
}

// reachable reports whether every user may enter the directories above a file, also before the run.
func (u *undoer) reachable(name string) bool {
	closed := func(s resource.State) bool { return isDir(s) && files.Mode(s)&unix.S_IXOTH == 0 }
	for dir := filepath.Dir(name); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		st, err := os.Stat(dir)
		if err == nil && st.Mode()&unix.S_IXOTH == 0 ||
			slices.ContainsFunc(u.chains[subject{wire.ChangeFile, dir}], func(e *entry) bool { return closed(e.Before) || closed(e.After) }) {
			return false
		}
	}
	return true
}

// diff returns the difference that restoring a file makes, and the stricter of its two modes.
func (u *undoer) diff(ctx context.Context, e *entry, now resource.State) (wire.Dict, uint32) {
	if !u.opt.Diff || e.Kind != wire.ChangeFile || u.hidesDiff(e) || u.diffBytes > maxDiffBytes {
		return wire.Dict{}, 0
	}
	from, to := capped.Head{Max: files.MaxDiff, Err: io.ErrShortBuffer}, capped.Head{Max: files.MaxDiff, Err: io.ErrShortBuffer}
	if !e.Metadata && files.Size(now) <= files.MaxDiff && files.Size(e.Before) <= files.MaxDiff {
		_, err := io.Copy(&to, u.h.content(e))
		if later := u.preview.contentOf(u.chains[e.subject()], e); later != nil && err == nil {
			_, err = io.Copy(&from, u.h.content(later))
		} else if err == nil && now.Exists() {
			_, err = u.kinds.of(e).Read(ctx, e.Name, &from)
		}
		if err != nil {
			return wire.Dict{}, 0
		}
	}
	u.diffBytes += from.Buf.Len() + to.Buf.Len()
	mode := files.Mode(now)
	old := files.Mode(e.Before)
	if mode == 0 || isRegular(e.Before) && !isRegular(now) {
		mode = old
	} else if isRegular(e.Before) {
		mode &= old
	}
	if !u.reachable(e.Name) {
		mode &^= unix.S_IRWXO
	}
	return files.Diff(e.Name, now, e.Before, from.Buf.Bytes(), to.Buf.Bytes()), mode
}

// contentOf returns the entry after e whose old content the file would have by now, or nil.
func (p *preview) contentOf(chain []*entry, e *entry) *entry {
	if p.states[e.subject()] != nil {
		for _, later := range chain[slices.Index(chain, e)+1:] {
			if !later.Metadata {
				return later
			}
		}
	}
	return nil
}
