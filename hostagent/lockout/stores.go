package lockout

import (
	"bytes"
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
	reply, _, err := s.Serve(ctx, &call.Request, undo.Options{Since: call.Since})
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
	request, err := frame.Marshal(&storeCall{Dir: s.dir, Request: r, Since: s.since})
	if err != nil {
		return nil, err
	}
	c := command{args: []string{g.Program, "lockout", "store"}, input: request, within: storeWithin, limit: maxStoreIO, user: g.credential(ctx, s)}
	switch r.Op {
	case wire.UndoList:
		c.within = listWithin
	case wire.UndoPlan:
		c.within = planWithin
	default:
	}
	out, err := g.runner(ctx, c)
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

// confirmedUntil returns the time of the run's last change in the stores that are known when the host is armed.
// Those changes are from a batch that was confirmed, or from before the run was resumed.
func (g *guard) confirmedUntil(ctx context.Context) map[string]int64 {
	until := map[string]int64{}
	for _, s := range g.stores() {
		reply, err := g.ask(ctx, s, wire.UndoRequest{Op: wire.UndoList})
		if err == nil {
			until[s.dir] = slices.Max(append(reply.Times, 0))
		}
	}
	return until
}

// undo undoes the run in some stores, the latest change first. The failure of a store is an item with its name.
func (g *guard) undo(ctx context.Context, stores []*store) (items []wire.UndoItem) {
	fail := func(s *store, err error) {
		it := result(wire.ChangeExternal, s.name(), err)
		if !slices.ContainsFunc(items, func(o wire.UndoItem) bool { return o.Change == it.Change && o.Reason == it.Reason }) {
			items = append(items, it)
		}
	}
	var used []multistore.Store
	for _, s := range stores {
		times, err := g.list(ctx, s)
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
			if r.Op != wire.UndoPlan {
				items = append(items, reply.Items...)
			}
			if reply.Incomplete != "" {
				fail(s, errors.New(reply.Incomplete))
			}
			return reply, nil
		}})
	}
	if multistore.Undo(ctx, used) != nil { // the stores do not agree, but access comes first
		for i := range used {
			_ = multistore.Undo(ctx, used[i:i+1]) // Send returns no error
		}
	}
	return items
}

// list returns the times of a store's changes since arming, and decrypts its keys. It may return both times and an error.
func (g *guard) list(ctx context.Context, s *store) (times []int64, err error) {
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
