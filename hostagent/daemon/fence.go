package daemon

import (
	"cmp"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"slices"
	"sync"

	"volant/internal/atomicfile"
	"volant/wire"
	"volant/wire/session"
)

// errFenced refuses a run whose lease has expired.
var errFenced = errors.New("the lease of this run has expired, and another server has taken over")

// maxFences bounds the servers whose expired leases an agent remembers.
const maxFences = 1024

// fences are the expired leases that runs of servers have reported.
type fences struct {
	path string // "": in memory only

	mu      sync.Mutex       // held from the check of a lease until its session exists
	expired map[string]int64 // by server; nil until the file was read
}

// admit returns the session of a link. Where several servers share the host, it first
// applies what the run says about expired leases and revoked keys.
func (a *Agent) admit(w *wire.Welcome, l *link) (*agentSession, error) {
	key := sessionKey{controller: string(l.conn.Peer()), run: w.Run}
	if w.Fence != nil {
		a.fences.mu.Lock()
		defer a.fences.mu.Unlock()
		if err := a.checkFence(w.Fence); err != nil {
			return nil, err
		}
	}
	a.revokeKeys(w.Revoked)
	return a.session(key, w, l)
}

// checkFence refuses an expired lease, and shuts out the sessions that this one knows to have
// expired. The caller holds fences.mu.
func (a *Agent) checkFence(fence *wire.Fence) error {
	f := &a.fences
	if err := f.load(); err != nil { // the next run of another server reports them again
		a.log.Warn("Expired leases cannot be read", "err", err)
	}
	if fence.Number <= f.expired[fence.Server] {
		return errFenced
	}
	if len(fence.Expired) > wire.MaxExpired {
		return errors.New("the run names too many expired leases")
	}
	raised := false
	for server, number := range fence.Expired {
		if len(server) <= wire.MaxServerID && number > f.expired[server] {
			f.expired[server], raised = number, true
		}
	}
	if !raised {
		return nil
	}
	if err := f.save(); err != nil { // a run may be what frees the disk
		a.log.Warn("Expired leases are kept in memory only", "err", err)
	}
	a.closeFenced()
	return nil
}

// closeFenced keeps the sessions of expired leases from starting sub-tasks. Those that are running
// finish, and the job's next run waits for them as it does after any run that was killed.
func (a *Agent) closeFenced() {
	a.mu.Lock()
	all := slices.Collect(maps.Values(a.sessions))
	a.mu.Unlock()
	for _, s := range all {
		if s.fence == nil || s.fence.Number > a.fences.expired[s.fence.Server] {
			continue
		}
		if s.fenced.Swap(true) {
			continue
		}
		s.log.Info("Connection closed", "err", errFenced)
		s.mu.Lock()
		l := s.link
		s.mu.Unlock()
		if l != nil {
			_ = l.conn.Close(session.CodeFenced, errFenced.Error())
		}
	}
}

func (a *Agent) revokeKeys(list [][]byte) {
	var keys []ed25519.PublicKey
	for _, k := range list[:min(len(list), wire.MaxRevoked)] {
		if len(k) == ed25519.PublicKeySize {
			keys = append(keys, k)
		}
	}
	if len(keys) == 0 || a.shutOut == nil {
		return
	}
	if err := a.shutOut(keys); err != nil {
		a.log.Error("Cannot revoke the keys of an evicted server", "err", err)
	}
}

func (f *fences) load() error {
	if f.expired != nil {
		return nil
	}
	f.expired = map[string]int64{}
	b, err := os.ReadFile(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var read map[string]int64
	if err == nil {
		err = json.Unmarshal(b, &read)
	}
	maps.Copy(f.expired, read)
	return err
}

func (f *fences) save() error {
	// Numbers grow with time, so the lowest are the oldest.
	servers := slices.SortedFunc(maps.Keys(f.expired), func(a, b string) int { return cmp.Compare(f.expired[a], f.expired[b]) })
	for _, s := range servers[:max(0, len(servers)-maxFences)] {
		delete(f.expired, s)
	}
	b, err := json.Marshal(f.expired)
	if err != nil || f.path == "" {
		return err
	}
	return atomicfile.Write(f.path, b, atomicfile.Options{Mode: 0o600, Anew: true, Sync: true})
}
