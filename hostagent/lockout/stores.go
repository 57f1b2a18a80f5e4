package lockout

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"filippo.io/age"

	"volant/hostagent/lockout/gate"
	"volant/hostagent/undo"
	"volant/wire"
	"volant/wire/frame"
	"volant/wire/multistore"
)

const (
	storeWithin = 10 * time.Minute // for one request, which may remove packages
	planWithin  = time.Minute
	listWithin  = 15 * time.Second
	maxStoreIO  = 16 << 20
)

// storeCall is the input of ServeStore.
type storeCall struct {
	Dir     string           `cbor:"1,keyasint"`
	Request wire.UndoRequest `cbor:"2,keyasint"`
	Since   int64            `cbor:"3,keyasint,omitempty"` // see undo.Options
	Scope   *wire.UndoScope  `cbor:"4,keyasint,omitempty"`

	AccessOnly bool `cbor:"6,keyasint,omitempty"`
	Outbound   bool `cbor:"7,keyasint,omitempty"`
}

// ServeStore serves one request of a guard, as the owner of an undo store.
func ServeStore(ctx context.Context, in io.Reader, out io.Writer) error {
	var call storeCall
	b, err := io.ReadAll(io.LimitReader(in, maxStoreIO))
	if err == nil {
		err = frame.Unmarshal(b, &call)
	}
	if err != nil {
		return fmt.Errorf("reading the request: %w", err)
	}
	s := undo.Open(call.Dir)
	defer s.Close()

	opt := undo.Options{Since: call.Since, Scope: call.Scope, AccessOnly: call.AccessOnly, Outbound: call.Outbound}
	var processes []wire.UndoItem
	if call.Request.Stop {
		if processes, err = s.StopRun(ctx, &call.Request, opt); err != nil {
			return err
		}
	}

	reply, _, err := s.Serve(ctx, &call.Request, opt)
	if err == nil {
		reply.Items = append(reply.Items, processes...)
		b, err = frame.Marshal(reply)
	}
	if err == nil {
		_, err = out.Write(b)
	}
	return err
}

// ask has a process of the store's owner serve a request, so that root never acts on what another user wrote.
func (g *guard) ask(ctx context.Context, s *store, r wire.UndoRequest) (*wire.UndoReply, error) {
	r.Run = cmp.Or(r.Run, g.Run)
	r.Host, r.Keys, r.Credentials, r.Lockout = g.Host, s.keys, true, true
	if s.accessOnly && g.Login != "" {
		r.Logins = []string{g.Login}
	}
	request, err := frame.Marshal(&storeCall{
		Dir: s.dir, Request: r, Since: s.since, Scope: g.scope(s), AccessOnly: s.accessOnly, Outbound: !g.Connection.Client.IsValid(),
	})
	if err != nil {
		return nil, err
	}
	c := command{args: []string{g.Program, "lockout", "store"}, input: request, within: storeWithin, limit: maxStoreIO, user: g.credential(ctx, s)}
	c.auditUID = g.AuditUID
	switch r.Op {
	case wire.UndoList:
		c.within = listWithin
	case wire.UndoPlan:
		c.within = planWithin
	default:
	}
	out, err := g.runner(ctx, c)
	if notStarted(err) && s.uid == 0 && g.decided() {
		out, err = serveHere(ctx, c)
	}
	if err != nil {
		s.failed = true
		return nil, err
	}
	reply := new(wire.UndoReply)
	if err := frame.Unmarshal(out, reply); err != nil {
		return nil, err
	}
	if r.Op != wire.UndoPlan {
		g.omitted += max(reply.Omitted, 0)
	}
	return reply, nil
}

// serveHere serves a request for root's store in this process. The run may have removed the guard's
// program or forbidden its execution, and undoing that lets the next pass reach the other stores.
func serveHere(ctx context.Context, c command) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, c.within)
	defer cancel()

	var out bytes.Buffer
	err := ServeStore(ctx, bytes.NewReader(c.input), &out)
	return out.Bytes(), err
}

// scope returns how a store saves what the revert replaces, or nil if no sub-task has told it.
func (g *guard) scope(s *store) *wire.UndoScope {
	scope := gate.ReadScope(g.file(gate.Private(g.Recipient)), s.uid)
	if scope == nil {
		return nil
	}

	scope.Run = g.Run + wire.RevertSuffix
	scope.Host = g.Host
	scope.Task = "Revert run " + g.Run
	scope.Armed = true // it reaches the disk before each change
	scope.Guard = g.ID
	return scope
}

// saved reports whether a store has undo data of the revert, also of an earlier attempt.
func (g *guard) saved(ctx context.Context) bool {
	return slices.ContainsFunc(g.stores(), func(s *store) bool {
		if g.scope(s) == nil {
			return false
		}
		reply, err := g.ask(ctx, s, wire.UndoRequest{Op: wire.UndoList, Run: g.Run + wire.RevertSuffix})
		return err == nil && len(reply.Times) > 0
	})
}

// confirmedUntil returns the time of the run's last change in the stores that are known when the host is armed.
// Those changes are from a batch that was confirmed, or from before the run was resumed.
func (g *guard) confirmedUntil(ctx context.Context) (map[string]int64, error) {
	until := map[string]int64{}
	for _, s := range g.stores() {
		reply, err := g.ask(ctx, s, wire.UndoRequest{Op: wire.UndoList})
		if err != nil {
			return nil, err
		}
		until[s.dir] = slices.Max(append(reply.Times, 0))
	}
	return until, nil
}

// undo undoes the run in some stores, the latest change first. The failure of a store is an item with its name.
// If newer data stops the undo, newer has the items with that cause.
func (g *guard) undo(ctx context.Context, stores []*store) (items, newer []wire.UndoItem) {
	fail := func(s *store, err error) {
		it := result(wire.ChangeExternal, s.name(), err)
		if !slices.ContainsFunc(items, func(o wire.UndoItem) bool { return o.Change == it.Change && o.Reason == it.Reason }) {
			items = append(items, it)
		}
	}
	var used []multistore.Store
	for _, s := range stores {
		s.since = s.armed
		listed, err := g.ask(ctx, s, wire.UndoRequest{Op: wire.UndoList, Stop: !s.accessOnly})
		s.silent = errors.Is(err, context.DeadlineExceeded)
		if err != nil {
			fail(s, err)
			continue
		}
		items = append(items, listed.Items...)

		times, err := g.open(s, listed)
		if err != nil {
			fail(s, err)
		}
		if len(times) == 0 {
			continue
		}
		// A store that fails must not keep the others from being restored.
		used = append(used, multistore.Store{Times: times, Send: func(ctx context.Context, r wire.UndoRequest) (*wire.UndoReply, error) {
			if s.silent {
				return &wire.UndoReply{}, nil
			}
			reply, err := g.ask(ctx, s, r)
			if err != nil {
				s.silent = errors.Is(err, context.DeadlineExceeded)
				fail(s, err)
				return &wire.UndoReply{}, nil
			}
			switch {
			case r.Op == wire.UndoPlan:
			case reply.LeftAlone:
				newer = addNewerData(newer, reply.Items)
			default:
				items = append(items, reply.Items...)
			}
			if reply.Incomplete != "" {
				fail(s, errors.New(reply.Incomplete))
			}
			return reply, nil
		}})
	}
	if multistore.Undo(ctx, used) != nil && len(newer) == 0 { // the stores do not agree, but access comes first
		for i := range used {
			_ = multistore.Undo(ctx, used[i:i+1]) // Send returns no error
		}
	}
	return items, newer
}

// addNewerData adds the items of a preview whose cause is newer data, as items that stay.
func addNewerData(list, previewed []wire.UndoItem) []wire.UndoItem {
	for _, it := range previewed {
		known := slices.ContainsFunc(list, func(other wire.UndoItem) bool { return other.Change == it.Change })
		if it.Cause == wire.CauseNewerData && !known {
			it.Status, it.Action, it.Harmless = wire.UndoNotReversed, "", false
			list = append(list, it)
		}
	}
	return list
}

// open returns the times of a store's changes since arming, and decrypts its keys. It may return
// both times and an error.
func (g *guard) open(s *store, reply *wire.UndoReply) (times []int64, err error) {
	text, err := os.ReadFile(g.file(identityFile))
	if err != nil {
		return nil, err
	}
	identity, err := age.ParseX25519Identity(string(text))
	if err != nil {
		return nil, errors.New("the guard's identity is damaged")
	}
	for _, file := range reply.Keys {
		plain, err := age.Decrypt(bytes.NewReader(file), identity)
		if err != nil { // it is from before arming
			continue
		}
		var key wire.UndoKey
		if b, err := io.ReadAll(plain); err == nil && frame.Unmarshal(b, &key) == nil {
			s.keys = append(s.keys, key.Key)
		}
	}
	confirmed, listed := g.Confirmed[s.dir]
	if !listed {
		confirmed = s.armed
	}
	for _, at := range reply.Times {
		if at > confirmed {
			times = append(times, at)
		}
	}
	if reply.Incomplete != "" {
		err = errors.New(reply.Incomplete)
	}
	s.since = confirmed
	return times, err
}
