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

	"volant/hostagent/undo"
	"volant/wire"
	"volant/wire/frame"
)

const (
	storeWithin = 10 * time.Minute // for one request, which may remove packages
	listWithin  = 15 * time.Second
	maxStoreIO  = 16 << 20
)

// storeCall is the input of ServeStore.
type storeCall struct {
	Dir     string           `cbor:"1,keyasint"`
	Request wire.UndoRequest `cbor:"2,keyasint"`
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
	reply, _, err := s.Serve(ctx, &call.Request, undo.Options{})
	if err == nil {
		b, err = frame.Marshal(reply)
	}
	if err == nil {
		_, err = out.Write(b)
	}
	return err
}

// ask has a process of the store's owner serve a request, so that root never acts on what another user wrote.
func (g *guard) ask(ctx context.Context, s *store, r wire.UndoRequest) (*wire.UndoReply, error) {
	r.Run, r.Host, r.Keys, r.Credentials, r.Lockout = g.Run, g.Host, s.keys, true, true
	request, err := frame.Marshal(&storeCall{Dir: s.dir, Request: r})
	if err != nil {
		return nil, err
	}
	c := command{args: []string{g.Program, "lockout", "store"}, input: request, within: storeWithin, limit: maxStoreIO, user: g.credential(ctx, s)}
	if r.Op == wire.UndoList {
		c.within = listWithin
	}
	out, err := g.runner(ctx, c)
	if err != nil {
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

// confirmedUntil returns the time of the run's last change in the stores that are known when the host is armed.
// Those changes are from a batch that was confirmed, or from before the run was resumed.
func (g *guard) confirmedUntil(ctx context.Context) map[string]int64 {
	until := map[string]int64{}
	for _, s := range g.stores() {
		reply, err := g.ask(ctx, s, wire.UndoRequest{Op: wire.UndoList})
		if err == nil && len(reply.Times) > 0 {
			until[s.dir] = slices.Max(reply.Times)
		}
	}
	return until
}

// step is one sub-task in a store.
type step struct {
	store *store
	time  int64
}

// undo undoes the run in some stores, the latest change first. The failure of a store is an item with its name.
func (g *guard) undo(ctx context.Context, stores []*store) (items []wire.UndoItem) {
	fail := func(s *store, err error) {
		it := result(wire.ChangeExternal, s.name(), err)
		if !slices.ContainsFunc(items, func(o wire.UndoItem) bool { return o.Change == it.Change && o.Reason == it.Reason }) {
			items = append(items, it)
		}
	}
	serve := func(s *store, r wire.UndoRequest) {
		reply, err := g.ask(ctx, s, r)
		if err != nil {
			fail(s, err)
			return
		}
		if items = append(items, reply.Items...); reply.Incomplete != "" {
			fail(s, errors.New(reply.Incomplete))
		}
	}
	var steps []step
	var used []*store
	for _, s := range stores {
		own, err := g.list(ctx, s)
		if err != nil {
			fail(s, err)
		}
		if len(own) > 0 {
			steps, used = append(steps, own...), append(used, s)
		}
	}
	slices.SortStableFunc(steps, func(a, b step) int { return cmp.Compare(a.time, b.time) })
	for end := len(steps); end > 0; {
		last, start := steps[end-1], end-1
		for start > 0 && steps[start-1].store == last.store {
			start--
		}
		serve(last.store, wire.UndoRequest{Op: wire.UndoRestore, From: steps[start].time, To: last.time})
		end = start
	}
	for _, s := range used {
		serve(s, wire.UndoRequest{Op: wire.UndoFinish})
	}
	return items
}

// list returns the steps of a store since arming, and decrypts its keys. It may return both steps and an error.
func (g *guard) list(ctx context.Context, s *store) (steps []step, err error) {
	reply, err := g.ask(ctx, s, wire.UndoRequest{Op: wire.UndoList})
	s.silent = errors.Is(err, context.DeadlineExceeded)
	if err != nil {
		return nil, err
	}
	text, err := os.ReadFile(g.file(identityFile))
	if err != nil {
		return nil, err
	}
	identity, err := age.ParseX25519Identity(string(text))
	if err != nil {
		return nil, errors.New("the guard's identity is damaged")
	}
	confirmed := g.Confirmed[s.dir]
	for _, file := range reply.Keys {
		plain, err := age.Decrypt(bytes.NewReader(file), identity)
		if err != nil { // it is from before arming
			confirmed = cmp.Or(confirmed, g.Armed)
			continue
		}
		var key wire.UndoKey
		if b, err := io.ReadAll(plain); err == nil && frame.Unmarshal(b, &key) == nil {
			s.keys = append(s.keys, key.Key)
		}
	}
	for _, at := range reply.Times {
		if at > confirmed {
			steps = append(steps, step{s, at})
		}
	}
	if reply.Incomplete != "" {
		err = errors.New(reply.Incomplete)
	}
	return steps, err
}
