package undo

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/files"
	"volant/hostagent/undo/system"
	"volant/internal/fileid"
	"volant/wire"
)

// loggedChange is the last change of a file in the plain parts of the logs.
type loggedChange struct {
	log  string
	step stepID
	author
	blamed
}

// blame finds the last change of a path. Without a key, a file whose inode has changed in any way
// counts as changed, and the reply has the keys with which a second request can compare the states.
func blame(ctx context.Context, d *directory, req *wire.UndoRequest, reply *wire.UndoReply) error {
	if !filepath.IsAbs(req.Path) {
		return errors.New("the path is not absolute")
	}
	names := []string{files.Resolve(req.Path)}
	if target, err := filepath.EvalSymlinks(req.Path); err == nil && target != names[0] {
		names = append(names, target)
	}
	c, err := lastChange(ctx, d, names)
	if c == nil || err != nil {
		return err
	}
	reply.Blame = &wire.Blame{
		Run: clip(c.Run), Time: c.step.time, User: clip(c.User), Commit: clip(c.Commit), Task: clip(c.Task), TaskPath: clip(c.Path),
		Change: c.Change, ChangedSince: stampNow(c.Change.Name) != c.Stamp,
	}
	if !reply.Blame.ChangedSince {
		return nil
	}
	h, err := readHistory(d, c.log)
	if err != nil {
		return err
	}
	defer h.close()
	if len(req.Keys) == 0 {
		reply.Keys = h.wrapped[:min(len(h.wrapped), wire.MaxUndoKeys)]
		return nil
	}
	h.steps = slices.DeleteFunc(h.steps, func(s *step) bool { return s.id != c.step })
	if err := h.decrypt(req.Keys); err != nil || len(h.steps) == 0 {
		return err
	}
	for _, e := range h.steps[0].entries {
		if e.subject() == (subject{wire.ChangeFile, c.Change.Name}) && e.settled && !e.Unknown {
			now, err := new(kinds).of(e).Read(ctx, e.Name, nil)
			reply.Blame.ChangedSince = err != nil || !now.Equal(e.After)
		}
	}
	return nil
}

// lastChange reads the logs from the latest back, until none can have a later change of any of the names.
func lastChange(ctx context.Context, d *directory, names []string) (last *loggedChange, err error) {
	cbor := decoder()
	var s scanner
	for _, log := range slices.Backward(d.list(logSuffix)) {
		if ctx.Err() != nil || last != nil && log.modified.Add(fileid.Tick).UnixNano() < last.step.time {
			break
		}
		f, err := d.open(log.name+logSuffix, unix.O_RDONLY)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return nil, err
		}
		s = scanner{file: f, size: log.size, buf: s.buf[:0]}
		s.each(func(f frame) {
			var h head
			if !slices.ContainsFunc(names, func(name string) bool { return bytes.Contains(f.plain, []byte(name)) }) ||
				cbor.Unmarshal(f.plain, &h) != nil || h.Author == nil || last != nil && last.log != log.name && h.Time < last.step.time {
				return
			}
			for _, b := range h.Files {
				if slices.Contains(names, b.Change.Name) {
					last = &loggedChange{log.name, stepID{h.Key, h.Time}, *h.Author, b}
				}
			}
		})
		_ = f.Close()
	}
	return last, context.Cause(ctx)
}

// accountStamps are the stamps of the account files before a sub-task. Their changes are recorded
// as those of users and groups, so no entry names the files.
type accountStamps map[string][3]int64

func ofAccount(kind wire.ChangeKind) bool {
	return kind == wire.ChangeUser || kind == wire.ChangeGroup || kind == wire.ChangePassword
}

func stampAccounts() accountStamps {
	stamps := accountStamps{}
	for _, name := range system.AccountFiles() {
		stamps[name] = stampNow(name)
	}
	return stamps
}

// written returns the files that were written for the changed accounts among entries.
func (s accountStamps) written(entries []*entry) (list []blamed) {
	i := slices.IndexFunc(entries, func(e *entry) bool { return ofAccount(e.Kind) })
	if i < 0 {
		return nil
	}
	for name, before := range s {
		if now := stampNow(name); now != before {
			c := wire.Change{Kind: wire.ChangeFile, Name: name, Reversal: entries[i].Reversal, Observed: entries[i].Observed, Note: "entries of users or groups"}
			list = append(list, blamed{Change: c, Stamp: now})
		}
	}
	return list
}
