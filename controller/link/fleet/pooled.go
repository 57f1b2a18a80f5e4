package fleet

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/bootstrap"
	"volant/controller/link/pool"
	"volant/wire/session"
)

// Pooling says which connections stay open after the run, in the pool's process.
type Pooling struct {
	// Idle is for how long; 0: not at all. ssh is nil for a host that UDP reaches. hosts is how
	// many the run has.
	Idle func(ssh *bootstrap.Options, hosts int) time.Duration
	// Start starts the pool's process, and returns when it is ready.
	Start func(context.Context, pool.Config) error
	// Dir is the working directory, which options of ssh may refer to.
	Dir string
}

const (
	// opensPerProcessor links wait for their Hello at a time. With more, answers queue up for
	// so long that QUIC sends them again.
	opensPerProcessor = 48
	extraPerOpen      = 5 * time.Millisecond
	poolAddTimeout    = 5 * time.Second
)

// throughSSH reports whether the agent is known not to answer over UDP.
func (p *pin) throughSSH() bool {
	return p.Address == "" || strings.HasSuffix(p.Address, ":0") || p.Way == waySSH && time.Since(p.Called) < retryDirectAfter
}

// pooledHost describes the route to the pinned agent for the pool. Its ID changes with whatever could
// lead a login to another host, as far as that is known here.
func (d *dialer) pooledHost(ctx context.Context, p *pin) pool.Host {
	h := pool.Host{Agent: p.Agent}
	if !p.throughSSH() {
		h.ID, h.Address = sha256.Sum256(append([]byte(p.Address), p.Agent...)), p.Address
		return h
	}
	ssh, dir := d.target.SSH, d.f.cfg.Pooling.Dir
	if file := ssh.PrivateKeyFile; file != "" && file[0] != '~' && !filepath.IsAbs(file) {
		ssh.PrivateKeyFile = filepath.Join(dir, file)
	}
	ctx, cancel := context.WithTimeout(ctx, resolveAfter)
	defer cancel()
	addresses, _ := bootstrap.LookupHost(ctx, d.to.HostName) // none for a name that only a jump host knows
	slices.Sort(addresses)
	way, _ := json.Marshal([]any{p.Agent, d.key.route, ssh, dir, addresses, d.target.Enrol}) // plain data
	h.ID, h.SSH, h.Home = sha256.Sum256(way), &ssh, p.Home
	return h
}

// fromPool makes the run's first link to a host over a pooled connection; nil: there is none.
func (d *dialer) fromPool(ctx context.Context) *conn {
	f, p := d.f, d.pin.Load()
	if f.pool == nil || !f.pool.Found() || p == nil || d.lastMet.Load() != nil || d.target.Way != "" {
		return nil
	}
	if d.needsLogin() && (p.singleUse() || !p.throughSSH()) { // a kept SSH connection is a login, as with ControlPersist
		return nil
	}
	release, err := f.backlog.acquire(ctx, f.opens)
	if err != nil {
		return nil
	}
	defer release()
	if !p.throughSSH() && !d.sameAddress(ctx) {
		return nil
	}
	id, begin := d.pooledHost(ctx, p).ID, time.Now()
	ctx, cancel := context.WithTimeout(ctx, callTimeout+time.Duration(len(f.opens))*extraPerOpen)
	defer cancel()
	link, released, err := f.pool.Open(ctx, id, p.Agent)
	if err != nil {
		return nil
	}
	c, err := f.handshake(ctx, link, p.Connection, nil)
	if err != nil {
		_ = link.Close(session.CodeReconnect, "")
		return nil
	}
	c.released = released
	if p.Way == waySSH && p.throughSSH() {
		d.noteSlowPath()
	}
	f.cfg.Metrics.Connected("pool", "ok", time.Since(begin))
	return c
}

// forPool returns the host of a link that the run has made by itself, if its connection is to
// be kept. hosts is how many the run has.
func (l *hostLink) forPool(hosts int) (h pool.Host, ok bool) {
	d, remote := l.build.(*dialer)
	c := l.current()
	if l.f.pool == nil || !remote || c == nil || c.released != nil || c.hello.Transient || d.target.Way != "" {
		return h, false
	}
	p := d.pin.Load()
	if p == nil || p.singleUse() || p.throughSSH() != (c.udp == nil) {
		return h, false
	}
	var ssh *bootstrap.Options
	if p.throughSSH() {
		ssh = &d.target.SSH
	}
	idle := l.f.cfg.Pooling.Idle(ssh, hosts)
	if idle <= 0 {
		return h, false
	}
	h = d.pooledHost(l.f.ctx, p)
	h.Idle = idle
	return h, true
}

// closePool gives hosts to the pool, and disconnects from it.
func (f *Fleet) closePool(hosts []pool.Host) {
	if f.pool == nil {
		return
	}
	defer f.pool.Close() //nolint:errcheck // it cannot fail
	if len(hosts) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), poolAddTimeout)
	defer cancel()
	if err := f.pool.Add(ctx, hosts, f.cfg.Pooling.Start); err != nil {
		f.log.Warn("Connections will not be reused by the next run", "err", err)
	}
}
