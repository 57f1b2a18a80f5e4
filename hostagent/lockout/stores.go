package lockout

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/user"
	"slices"
	"strconv"
	"syscall"
	"time"

	"filippo.io/age"

	"volant/hostagent/home"
	"volant/hostagent/undo"
	"volant/wire"
	"volant/wire/frame"
)

const (
	storeWithin = 10 * time.Minute // for one request, which may purge packages
	listWithin  = 15 * time.Second
	maxStoreIO  = 16 << 20
)

// store is the undo store of one user.
type store struct {
	dir  string
	uid  int
	keys [][]byte
}

func (g *guard) stores() (list []*store) {
	for _, l := range undo.Stores(home.Home(g.Home)) {
		list = append(list, &store{dir: l.Dir, uid: l.UID})
	}
	return list
}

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

// limited keeps the beginning of a process's output.
type limited struct{ kept []byte }

func (l *limited) Write(p []byte) (int, error) {
	l.kept = append(l.kept, p[:min(len(p), maxStoreIO-len(l.kept))]...)
	return len(p), nil
}

// ask has a process of the store's owner serve a request, so that root never acts on what another user wrote.
func (g *guard) ask(ctx context.Context, s *store, r wire.UndoRequest) (*wire.UndoReply, error) {
	r.Run, r.Host, r.Keys, r.Credentials = g.Run, g.Host, s.keys, true
	request, err := frame.Marshal(&storeCall{Dir: s.dir, Request: r})
	if err != nil {
		return nil, err
	}
	within := storeWithin
	if r.Op == wire.UndoList {
		within = listWithin
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	var stdout, stderr limited
	cmd := exec.CommandContext(ctx, g.Program, "lockout", "store")
	cmd.Env, cmd.Dir, cmd.WaitDelay = []string{"PATH=" + searchPath}, "/", time.Second
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(request), &stdout, &stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: s.credential()}
	if err := cmd.Run(); err != nil {
		return nil, fmt.Errorf("%w: %.300s", err, bytes.TrimSpace(stderr.kept))
	}
	reply := new(wire.UndoReply)
	return reply, frame.Unmarshal(stdout.kept, reply)
}

// credential returns the IDs of the store's owner, whose account the run may have removed.
func (s *store) credential() *syscall.Credential {
	const noGroup = 65534
	c := &syscall.Credential{Uid: uint32(s.uid), Gid: noGroup} //nolint:gosec // it came from the kernel
	u, err := user.LookupId(strconv.FormatUint(uint64(c.Uid), 10))
	if err != nil {
		return c
	}
	groups, _ := u.GroupIds() // fewer groups only allow less
	for _, text := range append([]string{u.Gid}, groups...) {
		if gid, err := strconv.ParseUint(text, 10, 32); err == nil {
			c.Groups = append(c.Groups, uint32(gid))
			c.Gid = c.Groups[0]
		}
	}
	return c
}

// confirmedUntil returns the time of the run's last change in each store. Those changes are from
// before this guard, in a batch that was confirmed or before the run was resumed.
func (g *guard) confirmedUntil(ctx context.Context) map[string]int64 {
	until := map[string]int64{}
	for _, s := range g.stores() {
		if reply, err := g.ask(ctx, s, wire.UndoRequest{Op: wire.UndoList}); err == nil && len(reply.Times) > 0 {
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

// undo undoes the run in all stores, the latest change first.
func (g *guard) undo(ctx context.Context) (items []wire.UndoItem) {
	fail := func(s *store, err error) {
		if it := result(wire.ChangeExternal, "undo store "+s.dir, err); !slices.ContainsFunc(items, func(o wire.UndoItem) bool { return o.Change == it.Change && o.Reason == it.Reason }) {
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
	for _, s := range g.stores() {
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
	if f, err := os.Open(g.path(tasksFile)); err == nil {
		defer f.Close() //nolint:errcheck // only read
		items = append(items, irreversible(f)...)
	}
	return items
}

// list returns the steps of a store since arming, and decrypts its keys. It may return both steps and an error.
func (g *guard) list(ctx context.Context, s *store) (steps []step, err error) {
	reply, err := g.ask(ctx, s, wire.UndoRequest{Op: wire.UndoList})
	if err != nil {
		return nil, err
	}
	text, err := os.ReadFile(g.path(identityFile))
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
	for _, at := range reply.Times {
		if at > g.Confirmed[s.dir] {
			steps = append(steps, step{s, at})
		}
	}
	if reply.Incomplete != "" {
		err = errors.New(reply.Incomplete)
	}
	return steps, err
}
