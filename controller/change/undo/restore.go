package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"volant/actions"
	"volant/controller/change"
	"volant/wire"
	"volant/wire/multistore"
)

// ask sends a request to the store that a login reaches.
type ask func(ctx context.Context, via *login, req wire.UndoRequest) (*wire.UndoReply, error)

// store is one user's undo store on a host.
type store struct {
	logins []*login // that reach it
	uid    int64
	dir    string
	keys   [][]byte
	times  []int64
}

// hostUndo undoes a run on one host.
type hostUndo struct {
	*hostPlan
	logins []*login
	run    string
	opt    *Options
	ask    ask
	unwrap func(file []byte) ([]byte, error)
	// answered, unless nil, is set when the host replies. Copies for a preview share it.
	answered      *bool
	othersPending bool      // see wire.UndoRequest
	provisional   bool      // see wire.UndoRequest
	unhealthy     bool      // see wire.UndoRequest
	ofUndo        bool      // the run is itself an undo
	addresses     *sync.Map // see undoing.addresses

	ports []wire.UndoPort
	attempt
}

// attempt is what one pass over the stores of a host has found.
type attempt struct {
	stores       []*store
	accounts     []string // of the logins that work
	items        []wire.UndoItem
	omitted      int      // items that the host left out
	gaps         []string // why the stores may lack changes, which then cannot be reversed
	notes        []string // other reasons why the host is not undone
	awaited      []string // become users whom the undo has to create before it can read their stores
	unread       error    // of the first store that has changes and cannot be read
	irreversible bool     // see wire.UndoRequest
	aborted      bool     // see wire.UndoReply
	leftAlone    bool     // see wire.UndoReply
}

// undo restores the host's changes, the latest first. After an error, items has what was done.
func (u *hostUndo) undo(ctx context.Context) error {
	err := u.undoStores(ctx)
	recreated := slices.ContainsFunc(u.items, func(it wire.UndoItem) bool {
		return it.Change.Kind == wire.ChangeUser && it.Status == wire.UndoRestored && slices.Contains(u.awaited, it.Change.Name)
	})
	if err != nil || !recreated || u.leftAlone || u.opt.Request.Check {
		return err
	}

	// An undo that removed a user left that user's store, which can be read now.
	first := u.items
	u.attempt = attempt{}
	err = u.undoStores(ctx)
	if u.leftAlone { // the host has changed already, so only that user's part stays
		u.items, u.leftAlone = first, false
		u.note("the changes of a user whom the undo has created again stay; undo again to see why")
		return err
	}
	for i, it := range u.items {
		j := slices.IndexFunc(first, func(was wire.UndoItem) bool { return was.Change == it.Change && was.Status == wire.UndoRestored })
		if j >= 0 && it.Status == wire.UndoUnchanged {
			u.items[i] = first[j]
		}
	}
	return err
}

// undoStores undoes the run in the stores that can be read.
func (u *hostUndo) undoStores(ctx context.Context) error {
	if err := u.list(ctx); err != nil {
		return err
	}
	u.irreversible = u.knowsIrreversible()
	err := multistore.Undo(ctx, u.listedStores())
	if u.aborted {
		u.note(describePutBack("a service did not work after the undo", u.items, u.omitted))
		if slices.ContainsFunc(u.items, isFailedSite) {
			u.note(skipHint)
		}
	}
	return err
}

func (u *hostUndo) listedStores() []multistore.Store {
	var stores []multistore.Store
	for _, s := range u.stores {
		stores = append(stores, multistore.Store{Times: s.times, Send: func(ctx context.Context, req wire.UndoRequest) (*wire.UndoReply, error) {
			if req.Op != wire.UndoRestore && u.ownerRemoved(s) {
				return &wire.UndoReply{}, nil
			}
			return u.send(ctx, s, req)
		}})
	}
	return stores
}

func isFailedSite(it wire.UndoItem) bool {
	return it.Action == wire.UndoChecked && strings.Contains(it.Change.Name, "://")
}

// describePutBack says how much of the run's state was put back. Changes of access never are.
func describePutBack(cause string, items []wire.UndoItem, omitted int) string {
	reversed := slices.ContainsFunc(items, func(it wire.UndoItem) bool { return it.Status == wire.UndoRestored })
	reapplied := slices.ContainsFunc(items, func(it wire.UndoItem) bool { return it.Action == wire.UndoReapplied })
	switch {
	case !reversed && !reapplied && omitted == 0:
		return cause + "; there was nothing to put back"
	case !reversed:
		return cause + ", so the run's state was put back"
	case reapplied || omitted > 0:
		return cause + ", so the run's state was put back, except for the changes that are listed as reversed"
	}
	return cause + "; the changes stay reversed, and none was put back"
}

// list finds the stores that have changes of the run, and decrypts their keys. It fails if the host
// is unreachable, or if all such stores are unreadable.
func (u *hostUndo) list(ctx context.Context) error {
	read, unread := map[string]bool{}, map[*login]error{}
	for _, via := range u.logins {
		reply, err := u.ask(ctx, via, wire.UndoRequest{
			Op: wire.UndoList, Run: u.run, Host: u.name, Stop: !u.opt.Request.Check, Killed: u.unsure, Handlers: u.opt.Handlers,
		})
		if err != nil {
			unread[via] = err
			continue
		}
		read[via.owner()] = true
		u.addAddresses(reply.Addresses)
		if u.answered != nil {
			*u.answered = true
		}
		if via.account != "" && !slices.Contains(u.accounts, via.account) {
			u.accounts = append(u.accounts, via.account)
		}
		if err := u.add(via, reply); err != nil {
			return err
		}
	}
	for _, via := range u.logins {
		switch err := unread[via]; {
		case err == nil, read[via.owner()]:
		case lacksStore(err):
			u.noteGap(err.Error())
		case via.lacksUser(err):
			u.noteMissingUser(via.owner())
		case len(read) == 0, via.used && errors.As(err, new(*actions.Unreachable)):
			return via.explain(err)
		case via.used:
			u.unread = cmp.Or(u.unread, via.explain(err))
			u.noteGap(via.explain(err).Error())
		default:
			u.noteGap(via.explain(err).Error())
		}
	}
	if u.unread != nil && len(u.stores) == 0 {
		return u.unread
	}
	if u.reverted != nil && len(u.stores) == 0 {
		u.note("the host has no undo data of a revert of this run")
	}
	return ctx.Err()
}

// noteMissingUser notes a become user who does not exist. If an undo removed that user, its
// reversal creates the user again, and can then read the store.
func (u *hostUndo) noteMissingUser(name string) {
	text := fmt.Sprintf("the user %s does not exist, so that user's undo data cannot be read", name)
	isRemoval := func(c wire.Change) bool { return c.Kind == wire.ChangeUser && c.Name == name && c.After == "" }
	if u.ofUndo && slices.ContainsFunc(u.steps, func(s change.Step) bool { return slices.ContainsFunc(s.Changes, isRemoval) }) {
		u.awaited = append(u.awaited, name)
		u.note(text)
		return
	}
	u.noteGap(text)
}

func (u *hostUndo) add(via *login, reply *wire.UndoReply) error {
	if i := slices.IndexFunc(u.stores, func(s *store) bool { return s.uid == reply.UID && s.dir == reply.Store }); i >= 0 {
		u.stores[i].logins = append(u.stores[i].logins, via)
		return nil
	}
	u.noteGap(reply.Incomplete)
	u.note(reply.Processes)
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

func (u *hostUndo) note(text string) { u.notes = addOnce(u.notes, text) }

func (u *hostUndo) noteGap(text string) { u.gaps = addOnce(u.gaps, text) }

func addOnce(texts []string, text string) []string {
	if text == "" || slices.Contains(texts, text) {
		return texts
	}
	return append(texts, text)
}

// send tries each login of a store, since the undo itself may have revoked one. Restoring twice is harmless.
func (u *hostUndo) send(ctx context.Context, s *store, req wire.UndoRequest) (*wire.UndoReply, error) {
	req.Run, req.Host, req.Keys, req.Logins = u.run, u.name, s.keys, u.accounts
	req.Credentials, req.Handlers, req.Purge = u.opt.Credentials, u.opt.Handlers, u.opt.Purge
	req.SaveLimit = u.opt.SaveLimit
	req.Override, req.Kept = u.opt.Override, u.opt.Keep
	req.Unhealthy = req.Unhealthy || u.unhealthy
	req.Irreversible = u.irreversible
	req.UnknownEffects = u.hasUnknownEffects()
	req.AskSites = !u.opt.SkipHTTPCheck
	req.OthersPending = u.othersPending
	req.Provisional = u.provisional
	req.LoginChanged = loginChanged(u.logins, u.accounts)
	var first error
	for _, via := range s.logins {
		reply, err := u.ask(ctx, via, req)
		if err != nil {
			first = cmp.Or(first, via.explain(err))
			continue
		}
		u.unhealthy = u.unhealthy || reply.Unhealthy
		if req.Op != wire.UndoPlan {
			u.collect(reply)
		}
		u.noteGap(reply.Incomplete)
		u.note(reply.Processes)
		return reply, nil
	}
	return nil, first
}

// collect adds the results of a request.
func (u *hostUndo) collect(reply *wire.UndoReply) {
	if reply.Aborted && !u.aborted { // all stores abort, and each reports anew
		u.aborted = true
		u.items = nil
		u.omitted = 0
	}
	u.leftAlone = u.leftAlone || reply.LeftAlone
	u.items = append(u.items, reply.Items...)
	u.omitted += reply.Omitted
	u.addPorts(reply.Ports)
}

// ownerRemoved reports whether the undo has removed the user of a store.
func (u *hostUndo) ownerRemoved(s *store) bool {
	removes := func(it wire.UndoItem) bool {
		isOwner := it.Change.Kind == wire.ChangeUser && it.Change.Name == s.logins[0].owner()
		return isOwner && it.Change.Before == "" && it.Status == wire.UndoRestored
	}
	return !u.opt.Request.Check && slices.ContainsFunc(u.items, removes)
}
