// Package pool keeps connections to agents open between runs, as ControlPersist does for ssh. It runs
// as a separate process and is only a cache: a run that finds no connection there connects directly,
// and adds the host to the pool when it ends.
//
//	run --local socket--> pool --QUIC, directly or inside SSH--> agent
//
// Each link of a run is one stream of the pooled connection. The agent checks the controller's
// access for each link, as it does for a new connection.
package pool

import (
	"context"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"volant/bootstrap"
	"volant/internal/heap"
	"volant/internal/platform"
	"volant/wire/outbound"
	"volant/wire/session"
)

// ID identifies an agent together with the route to it.
type ID [32]byte

// adding is sent instead of an ID on a stream that carries Hosts.
var adding ID

// Host describes a connection that a run asks the pool to keep.
type Host struct {
	ID      ID
	Agent   ed25519.PublicKey
	Idle    time.Duration      // how long it is kept after the last run that used it
	Address string             `json:",omitempty"` // of the agent's UDP port; else:
	SSH     *bootstrap.Options `json:",omitempty"`
	Home    string             `json:",omitempty"` // of the agent
}

// Bounds of what runs add.
const (
	maxHosts    = 1 << 18
	maxAddBytes = 1 << 30
	maxDials    = 16 // at a time: no run waits for them
	// failedFor is how long a failed login is not repeated, at most. Hosts may ban clients that fail
	// often.
	failedFor = 15 * time.Minute
)

// pool holds the connections.
type pool struct {
	dial func(context.Context, Host) (session.Conn, error)
	work sync.WaitGroup

	mu      sync.Mutex // guards what follows, and the entries
	entries map[ID]*entry
	queue   []Host // to dial
	dialers int
	runs    int // that are connected
}

// entry is one host.
type entry struct {
	conn  session.Conn // nil while it is dialled, and after that has failed
	idle  time.Duration
	users int       // links, and the dial
	used  time.Time // when the last of them ended
}

// serveRun serves the local connection of a run.
func (p *pool) serveRun(ctx context.Context, c net.Conn) {
	p.mu.Lock()
	p.runs++
	p.mu.Unlock()
	outbound.ServeLocal(ctx, c, func(link context.Context, run io.ReadWriteCloser, id ed25519.PublicKey) {
		if ID(id) != adding {
			p.link(link, run, ID(id))
			return
		}
		for hosts := json.NewDecoder(io.LimitReader(run, maxAddBytes)); ; {
			var h Host
			if hosts.Decode(&h) != nil {
				return
			}
			p.add(ctx, h)
		}
	})
	p.mu.Lock()
	p.runs--
	p.mu.Unlock()
}

// link connects a run with an agent, if there is a connection to it.
func (p *pool) link(ctx context.Context, run io.ReadWriteCloser, id ID) {
	p.mu.Lock()
	e := p.entries[id]
	if e == nil || e.conn == nil {
		p.mu.Unlock()
		return
	}
	e.users++
	p.mu.Unlock()
	if s, err := session.OpenPooled(ctx, e.conn); err == nil {
		outbound.Splice(ctx, run, outbound.Channel{Stream: s})
	}
	p.mu.Lock()
	e.users, e.used = e.users-1, time.Now()
	p.mu.Unlock()
}

// add connects to a host, unless it is already in the pool.
func (p *pool) add(ctx context.Context, h Host) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if e := p.entries[h.ID]; e != nil && !e.lost() || len(p.entries) >= maxHosts {
		return
	}
	p.entries[h.ID] = &entry{idle: h.Idle, users: 1}
	if len(p.entries) == heap.ManyLinks {
		platform.RelaxTimers()
	}
	p.queue = append(p.queue, h)
	if p.dialers < maxDials {
		p.dialers++
		p.work.Go(func() { p.dialQueued(ctx) }) // ends with the queue
	}
}

func (p *pool) dialQueued(ctx context.Context) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(p.queue) > 0 && ctx.Err() == nil {
		h := p.queue[0]
		p.queue[0], p.queue = Host{}, p.queue[1:] // its passwords are not kept
		p.mu.Unlock()
		conn, err := p.dial(ctx, h)
		p.mu.Lock()
		e := p.entries[h.ID]
		e.conn, e.users, e.used = conn, 0, time.Now()
		if refused, ok := errors.AsType[*bootstrap.Error](err); ok && refused.Kind == bootstrap.KindAuth {
			e.idle = min(e.idle, failedFor)
		} else if err != nil {
			delete(p.entries, h.ID)
		}
	}
	p.dialers--
}

func (e *entry) lost() bool { return e.conn != nil && e.conn.Context().Err() != nil }

// sweep closes idle connections, or all. It reports whether the pool has nothing left to do.
func (p *pool) sweep(all bool) (empty bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	for id, e := range p.entries {
		if all || e.lost() || e.users == 0 && now.Sub(e.used) >= e.idle {
			delete(p.entries, id)
			if e.conn != nil {
				p.work.Go(func() { _ = e.conn.Close(session.CodeDone, "") }) // ends when the agent was told
			}
		}
	}
	return len(p.entries) == 0 && p.runs == 0
}
