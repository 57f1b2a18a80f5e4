package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"volant/hostagent/undo/resource"
	"volant/wire"
)

// Options say how Serve answers.
type Options struct {
	Check, Diff bool
	// Scope, if set, records the changes of the undo itself, for Session.
	Scope   *wire.UndoScope
	Session string
	// Since leaves out the changes until this time, which a lockout guard has confirmed.
	Since int64
	// AccessOnly is the first stage of a lockout revert. It restores what decides logins, whatever
	// the causes.
	AccessOnly bool
	// Outbound adds to AccessOnly that the agent connects to its server, and so resolves names.
	Outbound bool
	// Run runs a handler that is a command. Without it, none is repeated.
	Run func(ctx context.Context, task *wire.Task, describe func(resource.Change)) (*wire.Outcome, error)
}

// Serve answers a request of wire.UndoModule. What cannot be undone is in the reply; an error
// means that the store cannot be used, or that ctx ended. changes are those recorded for Options.Scope.
func (s *Store) Serve(ctx context.Context, req *wire.UndoRequest, opt Options) (reply *wire.UndoReply, changes *wire.Changes, err error) {
	switch {
	case req == nil || req.Op < wire.UndoList || req.Op > wire.UndoReopen:
		return nil, nil, errors.New("unknown undo operation")
	case req.Op != wire.UndoBlame && (req.Run == "" || req.Host == ""):
		return nil, nil, errors.New("the undo request names no run or host")
	case req.Op == wire.UndoList || req.Op == wire.UndoBlame:
		s.Expire()
	}
	reply = &wire.UndoReply{UID: int64(uint32(s.uid)), Store: s.path} //nolint:gosec // as in wire.Hello
	d, err := s.openDir(false)
	if errors.Is(err, fs.ErrNotExist) {
		if req.Op != wire.UndoList && req.Op != wire.UndoBlame {
			reply.Incomplete = errRemoved.Error()
		}
		return reply, nil, nil
	} else if err != nil {
		return nil, nil, err
	}
	defer d.close()
	switch req.Op {
	case wire.UndoBlame:
		err = blame(ctx, d, req, reply)
	case wire.UndoList:
		err = list(d, req, reply)
	default:
		changes, err = s.undo(ctx, d, req, opt, reply)
	}
	if err != nil {
		return nil, changes, err
	}
	return reply, changes, nil
}

func list(d *directory, req *wire.UndoRequest, reply *wire.UndoReply) error {
	h, err := readHistory(d, logName(req.Run, req.Host))
	if err != nil {
		return err
	}
	defer h.close()
	if len(h.wrapped) > wire.MaxUndoKeys || len(h.steps) > wire.MaxUndoTimes {
		return fmt.Errorf("the run has too many changes to undo: %d tasks with %d keys", len(h.steps), len(h.wrapped))
	}
	reply.Keys, reply.Incomplete = h.wrapped, h.incomplete()
	names := localNames()
	reply.Addresses = names[:min(len(names), wire.MaxUndoAddresses)]
	for _, s := range h.steps {
		reply.Times = append(reply.Times, s.time)
	}
	return nil
}

func (s *Store) undo(ctx context.Context, d *directory, req *wire.UndoRequest, opt Options, reply *wire.UndoReply) (*wire.Changes, error) {
	lock, err := d.lockUndo(ctx)
	if err != nil {
		return nil, err
	}
	defer lock.Close() //nolint:errcheck // only locked
	undone := s.acquire(opt.Session, req.Run, req.Host)
	defer s.done(undone)
	undone.protect() // from the undo's own old states
	h, err := readHistory(d, undone.name)
	if err != nil {
		return nil, err
	}
	defer h.close()
	if h.file == nil && len(h.gaps) == 0 {
		h.gap("the store has no undo data of the run")
	}
	if err := h.decrypt(req.Keys); err != nil {
		return nil, err
	}
	h.steps = slices.DeleteFunc(h.steps, func(s *step) bool { return s.time <= opt.Since })
	h.findRestarts()
	u := newUndoer(s, h, req, opt)
	t := &transaction{undoer: u, dir: d, log: undone.name, reply: reply}
	u.enlist = t.enlist
	err = cmp.Or(t.serve(ctx), context.Cause(ctx))
	t.reportAdopted()

	reply.Items, reply.Incomplete = u.items, h.incomplete()
	reply.Omitted = trimItems(&reply.Items)
	u.changes.Omitted += trim(&u.changes.List, reversible)
	if len(u.changes.List) == 0 {
		return nil, err
	}
	return &u.changes, err
}

func succeeded(s wire.UndoStatus) bool { return s == wire.UndoRestored || s == wire.UndoUnchanged }
