package undo

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/internal/fileid"
	"volant/wire"
)

// endWithin bounds the programs that read the new states.
const endWithin = 10 * time.Minute

// End reads the new states and returns what changed, or nil. It does so even if ctx has ended. r may be nil.
func (r *Recorder) End(ctx context.Context) *wire.Changes {
	if r == nil {
		return nil
	}
	r.ending.Store(true)
	r.mu.Lock()
	r.ended = true
	r.mu.Unlock()
	seen := r.watch.end()
	r.mu.Lock()
	defer r.mu.Unlock()
	defer func() {
		if r.watch.announced != nil {
			r.watch.announced()
		}
		if r.out.log != nil {
			r.store.done(r.out.log)
		}
	}()
	if r.abandoned.Load() {
		return nil
	}
	r.entries = append(r.vanishedOperands(), r.entries...)
	if len(r.entries) == 0 && len(seen) == 0 && r.out.log == nil {
		return changesOf(r.reported, 0)
	}
	interrupted := ctx.Err() != nil
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), endWithin)
	defer cancel()
	r.addNewPaths(ctx)
	toolState{r}.addNew(ctx, seen)
	for _, e := range r.entries {
		r.settle(ctx, e)
	}
	r.out.incoming = 0
	// They come first, so that they are undone last: disabling a unit also removes its links.
	r.entries = append(r.observed(seen), r.entries...)
	r.flush(false)
	started := r.startedServices(ctx)
	r.entries = append(r.entries, started...)
	r.timeNotes.noteObserved(seen)
	r.times = append(r.times, r.timeNotes.changes(r.entries, r.out.log != nil)...)
	r.entries = slices.DeleteFunc(r.entries, (*entry).unchanged)
	if !interrupted {
		r.reported = slices.DeleteFunc(r.reported, r.isRefusedHomeRemoval)
	}
	for _, e := range r.entries {
		r.saveContent(e, e.held)
	}
	r.flush(false)
	if len(r.entries) == 0 && r.out.log == nil {
		return changesOf(r.reported, 0)
	}
	if len(r.entries) > 0 && r.begin() == nil {
		r.noteLaterRules(ctx)
	}
	if err := r.commit(); err != nil && len(r.entries) > 0 {
		r.out.log.incomplete()
		for _, e := range r.entries {
			e.lose(err)
		}
	}
	list := make([]wire.Change, 0, len(r.entries)+len(r.reported))
	for _, e := range r.entries {
		list = append(list, e.change())
	}
	changes := changesOf(append(list, r.reported...), r.out.log.storeBytes())
	if changes != nil {
		changes.Warnings = append(r.unsavedWarnings(), startWarnings(started)...)
	}
	return changes
}

// isRefusedHomeRemoval reports whether c announced a userdel that left both the user and the home.
func (r *Recorder) isRefusedHomeRemoval(c wire.Change) bool {
	home, removesHome := strings.CutPrefix(c.Name, system.HomeRemoval)
	if !removesHome {
		return false
	}

	userChanged := slices.ContainsFunc(r.entries, func(e *entry) bool { return e.Kind == wire.ChangeUser })
	_, err := os.Lstat(home)
	return err == nil && !userChanged
}

// settle reads the new state of an entry.
func (r *Recorder) settle(ctx context.Context, e *entry) {
	if e.settled {
		return
	}
	e.settled, e.Expected = true, nil
	var err error
	switch e.After, err = r.kinds.of(e).Read(ctx, e.Name, nil); {
	case err != nil && e.repeated():
		e.After = e.Before
	case errors.Is(err, fs.ErrPermission) && e.wasInaccessible():
		// The task cannot have changed it either. An example is /root/x without become.
		e.After, e.Unknown = e.Before, false
	case err != nil:
		e.Unknown = true
		e.giveUp("the new state is unknown: " + err.Error())
	case e.inTree && e.After.Exists() && files.Resolve(e.Name) != e.Name: // a link has replaced its directory
		e.After = resource.State{}
	}
}

// wasInaccessible reports whether e is a file whose status the task's user could not read before
// the change.
func (e *entry) wasInaccessible() bool {
	return e.Kind == wire.ChangeFile && e.Unknown && errors.Is(e.unsaved, fs.ErrPermission)
}

// commit writes the end frame.
func (r *Recorder) commit() error {
	if err := r.begin(); err != nil {
		return err
	}
	o, s := &r.out, r.scope
	h := head{Kind: frameEnd, Key: o.key.id, Time: o.time, Empty: len(r.entries)+len(r.times) == 0, Files: r.accounts.written(r.entries)}
	for _, e := range r.entries {
		if e.Kind == wire.ChangeFile {
			_, replaced := files.Times(e.Before)
			h.Files = append(h.Files, blamed{Change: e.change(), Stamp: stampNow(e.Name), Replaced: replaced.UnixNano()})
		} else if e.Kind != wire.ChangeProgram && !e.Private {
			h.Named = append(h.Named, named{e.Kind, e.Name})
		}
	}
	if len(h.Files)+len(r.entries) > 0 {
		h.Undo = r.module == wire.UndoModule
		h.Author = &author{Run: s.Run, User: s.User, Commit: s.Commit, Task: s.Task, Path: s.Path, Undoes: r.undoes}
		if r.putBack {
			h.Author.PutsBack = r.undoes
			h.Author.Undoes = ""
		}
		if !h.Undo {
			h.Author.Playbook = playbookOf(s)
		}
	}
	err := o.log.append(appendFrame(o.buf[:0], &h, o.key, encode(r.withTimes())), margin{})
	if err == nil && s.Armed {
		err = o.log.sync()
	}
	return err
}

func stampNow(path string) [3]int64 {
	st, err := os.Lstat(path)
	if err != nil {
		return [3]int64{}
	}
	return stampOf(fileid.Of(st))
}

func fileType(s resource.State) uint32 { return files.Mode(s) & unix.S_IFMT }
func isRegular(s resource.State) bool  { return fileType(s) == unix.S_IFREG }
func isDir(s resource.State) bool      { return fileType(s) == unix.S_IFDIR }
