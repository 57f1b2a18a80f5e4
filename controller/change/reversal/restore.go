package reversal

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"volant/wire"
)

// ask sends a request to the store that a login reaches.
type ask func(ctx context.Context, via *login, req wire.UndoRequest) (*wire.UndoReply, error)

// store is one user's undo store on a host.
type store struct {
	logins    []*login // that reach it
	uid       int64
	dir       string
	keys      [][]byte
	times     []int64
	previewed []wire.Change // what the other stores would have restored so far, in check mode
}

// stretch is a sequence of changes of one store with none of another in between.
type stretch struct {
	store    *store
	from, to int64
}

// hostUndo undoes a run on one host.
type hostUndo struct {
	*hostPlan
	logins []*login
	run    string
	opt    *Options
	ask    ask
	unwrap func(file []byte) ([]byte, error)

	stores  []*store
	items   []wire.UndoItem
	omitted int      // items that the host left out
	gaps    []string // why the stores may lack changes

	conflicts map[string]map[int]*store // by file and index in items
}

// undo restores the host's changes, the latest first. After an error, items has what was done.
func (u *hostUndo) undo(ctx context.Context) error {
	if err := u.list(ctx); err != nil {
		return err
	}
	var finished *store
	parts := stretches(u.stores)
	for i, s := range parts {
		// The last request also finishes, because it may restore the sudoers file or the
		// authorized key that another request would need.
		req := wire.UndoRequest{Op: wire.UndoRestore, From: s.from, To: s.to, Finish: i == len(parts)-1}
		if err := u.send(ctx, s.store, req); err != nil {
			return err
		}
		finished = s.store
	}
	for _, s := range u.stores {
		if s == finished || !u.repeats(s) {
			continue
		}
		if err := u.send(ctx, s, wire.UndoRequest{Op: wire.UndoFinish}); err != nil {
			return fmt.Errorf("repeating restarts and reloads: %w", err)
		}
	}
	return nil
}

// list finds the stores that have changes of the run, and decrypts their keys. It fails if one that
// is known to have changes cannot be read, because the others may depend on those.
func (u *hostUndo) list(ctx context.Context) error {
	read, unread := map[string]bool{}, map[*login]error{}
	for _, via := range u.logins {
		reply, err := u.ask(ctx, via, wire.UndoRequest{Op: wire.UndoList, Run: u.run, Host: u.name})
		if err != nil {
			unread[via] = err
			continue
		}
		read[via.owner()] = true
		if err := u.add(via, reply); err != nil {
			return err
		}
	}
	for _, via := range u.logins {
		switch err := unread[via]; {
		case err == nil, read[via.owner()]:
		case lacksStore(err):
			u.note(err.Error())
		case via.lacksUser(err):
			u.note(fmt.Sprintf("the user %s does not exist, and a user's undo data is removed with the user", via.owner()))
		case via.used || len(read) == 0:
			return via.explain(err)
		default:
			u.note(via.explain(err).Error())
		}
	}
	return ctx.Err()
}

func (u *hostUndo) add(via *login, reply *wire.UndoReply) error {
	if i := slices.IndexFunc(u.stores, func(s *store) bool { return s.uid == reply.UID && s.dir == reply.Store }); i >= 0 {
		u.stores[i].logins = append(u.stores[i].logins, via)
		return nil
	}
	u.note(reply.Incomplete)
	if len(reply.Keys) == 0 {
		return nil
	}
	s := &store{logins: []*login{via}, uid: reply.UID, dir: reply.Store, times: reply.Times}
	for _, file := range reply.Keys {
		key, err := u.unwrap(file)
		if err != nil {
			return err
		}
		s.keys = append(s.keys, key)
	}
	u.stores = append(u.stores, s)
	return nil
}

func (u *hostUndo) note(gap string) {
	if gap != "" && !slices.Contains(u.gaps, gap) {
		u.gaps = append(u.gaps, gap)
	}
}

// send tries each login of a store, since the undo itself may have revoked one. Restoring twice is harmless.
func (u *hostUndo) send(ctx context.Context, s *store, req wire.UndoRequest) (err error) {
	req.Run, req.Host, req.Keys = u.run, u.name, s.keys
	req.Previewed = s.previewed[max(0, len(s.previewed)-wire.MaxChanges):]
	req.Credentials, req.Handlers, req.Purge = u.opt.Credentials, u.opt.Handlers, u.opt.Purge
	for _, via := range s.logins {
		reply, failure := u.ask(ctx, via, req)
		if failure == nil {
			u.addItems(s, reply.Items)
			u.omitted += reply.Omitted
			u.note(reply.Incomplete)
			u.preview(s, reply.Items)
			return nil
		}
		err = cmp.Or(err, via.explain(failure))
	}
	return err
}

// addItems adds the results of a store. One store does not know the earlier states that another
// has of a file, so when an undo is repeated it takes them for conflicts.
func (u *hostUndo) addItems(from *store, items []wire.UndoItem) {
	if u.conflicts == nil {
		u.conflicts = map[string]map[int]*store{}
	}
	for _, it := range items {
		switch name := it.Change.Name; {
		case it.Change.Kind != wire.ChangeFile:
		case it.Status == wire.UndoConflict:
			if u.conflicts[name] == nil {
				u.conflicts[name] = map[int]*store{}
			}
			u.conflicts[name][len(u.items)] = from
		case Succeeded(it):
			for i, s := range u.conflicts[name] {
				if s != from {
					u.items[i].Status, u.items[i].Reason = wire.UndoUnchanged, ""
				}
			}
		}
		u.items = append(u.items, it)
	}
}

// preview tells the other stores what one would restore, since their earlier changes depend on it.
func (u *hostUndo) preview(from *store, items []wire.UndoItem) {
	for _, s := range u.stores {
		for _, it := range items {
			if u.opt.Request.Check && s != from && it.Status == wire.UndoRestored {
				s.previewed = append(s.previewed, it.Change)
			}
		}
	}
}

// repeats reports whether a store may have restarts, reloads or handlers. Others need no
// further request, which would fail if the undo has removed their user.
func (u *hostUndo) repeats(s *store) bool {
	gone := slices.ContainsFunc(u.items, func(it wire.UndoItem) bool {
		return it.Change.Kind == wire.ChangeUser && it.Change.Name == s.logins[0].owner() && it.Change.Before == "" && it.Status == wire.UndoRestored
	})
	return u.unsure && !gone || slices.ContainsFunc(s.logins, func(l *login) bool { return l.repeats })
}

// stretches orders the changes of all stores, the latest first.
func stretches(stores []*store) []stretch {
	var all, out []stretch
	for _, s := range stores {
		for _, t := range s.times {
			all = append(all, stretch{store: s, from: t, to: t})
		}
	}
	slices.SortStableFunc(all, func(a, b stretch) int { return cmp.Compare(b.to, a.to) })
	for _, s := range all {
		if n := len(out); n > 0 && out[n-1].store == s.store {
			out[n-1].from = s.from
		} else {
			out = append(out, s)
		}
	}
	return out
}
