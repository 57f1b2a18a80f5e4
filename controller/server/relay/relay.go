// Package relay accepts outbound connections from agents that the server cannot reach. It keeps one
// connection to each agent, and forwards this server's runs to it. The traffic is encrypted end to
// end between run and agent, so the relay can neither read it nor impersonate either side.
//
//	Relay.Serve    accepts agents over UDP, and over TCP with TLS; runs use a local socket
//	Hosts          manages the enrolled hosts in the database
//	Hosts.Enroll   creates a token with which new hosts enroll
//
// Enrolled hosts reach jobs as the inventory volant.enrolled, which package executor passes to
// runs. Package cluster gives the relays of all servers one key, and ui and api manage the hosts.
package relay

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"runtime"
	"slices"
	"sync"
	"time"

	"volant/controller/server/model"
	"volant/internal/panics"
	"volant/wire/outbound"
	"volant/wire/session"
)

// Options configure a relay.
type Options struct {
	Identity *session.Identity
	Hosts    *Hosts
	Address  string // as hosts reach it: host:port
	// Web serves HTTP clients on the TCP port, from which new hosts download the agent.
	Web http.Handler
	Log *slog.Logger
	// Begun is when the server started, or zero for now. Agents take a while to reconnect.
	Begun  time.Time
	Peers  *Peers // nil for a single server
	Access *Access
}

// Relay tracks the connected agents.
type Relay struct {
	Options

	// HTTP clients have their own gate, so that a storm of agents does not keep peers out.
	agentHandshakes, webHandshakes *gate
	greetings                      *gate // agents that have not been answered yet

	recheck chan struct{}
	waiters sync.Map // of *waiter

	confirmed confirmation // only flush uses it

	mu       sync.Mutex
	agents   map[string]*agent        // by key
	awaited  map[string]chan struct{} // by key: closed when that agent connects
	returned map[string]bool          // by key: the agents that have come back since Begun and peerLost
	changes  agentLog                 // of agents, for peers
	names    map[string]time.Time     // the result of Names; nil after a change
	roster   roster
	peers    map[*peer]bool
	peerLost time.Time              // when a peer last stopped answering
	moving   map[string]movingAgent // by host
}

// agent is a connected agent.
type agent struct {
	conn     session.Conn
	name     string // of the host
	since    time.Time
	streams  bool // see wire.Hello
	greeting *greeting
}

// New makes a relay.
func New(o Options) *Relay {
	if o.Begun.IsZero() {
		o.Begun = time.Now()
	}
	places := handshakesPerCore * max(2, runtime.GOMAXPROCS(0))
	return &Relay{
		Options: o, recheck: make(chan struct{}, 1),
		agentHandshakes: newGate(places, handshakeLease), webHandshakes: newGate(places, handshakeLease),
		greetings: newGate(maxNew, outbound.AnswerWithin),
		agents:    map[string]*agent{}, awaited: map[string]chan struct{}{}, returned: map[string]bool{}, peers: map[*peer]bool{},
		roster: roster{hosts: map[string]assignment{}, unchecked: map[string]bool{}},
	}
}

const (
	maxRuns = 4096 // that are connected at a time
	maxNew  = 1024 // agents that have not identified themselves yet
	// reconnectGrace is how long agents may take to reconnect after the relay starts.
	reconnectGrace = time.Minute
	// waitFor is how long a run waits for an agent during that time.
	waitFor      = 40 * time.Second
	httpWithin   = 5 * time.Minute
	headerWithin = 10 * time.Second
	handshake    = 10 * time.Second
)

// Serve serves agents and runs until ctx ends. It closes the sockets.
func (r *Relay) Serve(ctx context.Context, udp *net.UDPConn, tcp net.Listener, local ...*net.UnixListener) error {
	ctx, cancel := context.WithCancel(ctx)
	e := session.NewEndpoint(udp, r.Identity)
	e.AdmitWith(r.admitAgent)
	e.KeepPacketsSmall()
	closeLocal := func() {
		for _, l := range local {
			_ = l.Close()
		}
	}
	config, configErr := r.Identity.TLSConfig()
	l, err := e.Listen(acceptAnyKey)
	if err = errors.Join(err, configErr); err != nil {
		cancel()
		closeLocal()
		return errors.Join(err, e.Close(), tcp.Close())
	}
	work := panics.Group{Log: r.Log}
	defer func() { cancel(); work.Wait() }()
	web := &pool{conns: make(chan net.Conn), closed: make(chan struct{}), at: tcp.Addr()}
	h := &http.Server{Handler: r.web(ctx), ReadHeaderTimeout: headerWithin, ReadTimeout: headerWithin, WriteTimeout: httpWithin, ErrorLog: slog.NewLogLogger(r.Log.Handler(), slog.LevelDebug)}
	end := sync.OnceFunc(func() {
		r.endAll()
		_ = e.Close()
		closeLocal()
		_ = errors.Join(tcp.Close(), h.Close())
	})
	defer end() // also where listening failed
	context.AfterFunc(ctx, end)
	work.Go(func() { _ = h.Serve(web) })                   // ends with h
	work.Go(func() { r.acceptTCP(ctx, tcp, config, web) }) // ends with tcp
	for _, l := range local {
		work.Go(func() { r.acceptRuns(ctx, l) }) // ends with l
	}
	work.Loop(ctx, r.keepAccess)
	work.Loop(ctx, r.keepPeers)
	work.Loop(ctx, r.keepLeases)
	work.Loop(ctx, r.keepProgress)
	work.Loop(ctx, r.keepSeen)
	for {
		conn, err := l.Accept(ctx)
		if err != nil {
			if ctx.Err() != nil {
				return nil
			}
			return err
		}
		work.Go(func() { r.keep(ctx, conn, conn.RemoteAddr()) }) // ends with the connection
	}
}

// acceptAnyKey accepts every key in the handshake. The agent is authorized when it sends its Hello.
func acceptAnyKey(ed25519.PublicKey) error { return nil }

// acceptTCP serves agents that cannot use UDP, and HTTP clients.
func (r *Relay) acceptTCP(ctx context.Context, l net.Listener, config *tls.Config, web *pool) {
	for {
		c, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			r.Log.Warn("Accepting a connection failed", "error", err)
			time.Sleep(100 * time.Millisecond) // too many open files
			continue
		}
		go panics.Log(r.Log, func() { // ends with the connection, which ctx ends
			t, conn, err := r.handshakeTCP(ctx, c, config)
			switch {
			case err != nil:
				_ = c.Close()
			case conn == nil:
				web.give(t)
			default:
				r.keep(ctx, conn, c.RemoteAddr().String()) // the tunnel inside has no address
			}
		})
	}
}

// keep serves an agent until its connection ends.
func (r *Relay) keep(ctx context.Context, conn session.Conn, from string) {
	key := conn.Peer()
	leave, ok := r.greetings.enter(addressOf(from))
	if !ok {
		_ = conn.Close(session.CodeReconnect, "too many agents are connecting at once")
		return
	}
	welcome, beats, err := r.greet(ctx, conn, from)
	leave()
	if err != nil || welcome.Refused != "" {
		r.Log.Info("An agent was rejected", "from", from, "key", session.Fingerprint(key), "error", err, "reason", welcome.Refused)
		time.AfterFunc(time.Second, func() { _ = conn.Close(session.CodeRefused, welcome.Refused) }) // it reads the reason first
		return
	}
	if welcome.Left {
		r.Withdraw(key)
		time.AfterFunc(outbound.AnswerWithin, func() { _ = conn.Close(session.CodeDone, "") }) // unless the host does
		return
	}
	a := &agent{conn: conn, name: welcome.Name, since: time.Now(), streams: welcome.Streams, greeting: beats}
	r.add(key, a)
	r.sendKeys(ctx, a)
	if welcome.Wait {
		go panics.Log(r.Log, func() { r.sendProgress(conn) }) // ends with the connection
	}
	for beat := make([]byte, outbound.HeartbeatSize); err == nil; {
		_, err = beats.Read(beat)
	}
	<-conn.Context().Done()
	r.remove(key, a)
}

// add registers the connection of an agent, and closes its earlier one.
func (r *Relay) add(key ed25519.PublicKey, a *agent) {
	r.mu.Lock()
	before := r.agents[string(key)]
	r.agents[string(key)] = a
	r.changes.add(string(key), len(r.agents))
	r.names = nil
	r.arrived(key)
	if _, known := r.roster.hosts[string(key)]; !known {
		r.checkLater(string(key))
	}
	r.Hosts.markSeen(key)
	r.mu.Unlock()
	if before != nil {
		_ = before.conn.Close(session.CodeReplaced, "the agent has reconnected")
	}
}

// remove reverses add, unless the agent has reconnected.
func (r *Relay) remove(key ed25519.PublicKey, a *agent) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.Hosts.markSeen(key) // under mu, so that it never looks absent without having left
	if r.agents[string(key)] == a {
		delete(r.agents, string(key))
		r.changes.add(string(key), len(r.agents))
		r.names = nil
	}
}

// greet answers the Hello of an agent. Its heartbeats follow on the same stream.
func (r *Relay) greet(ctx context.Context, conn session.Conn, from string) (w outbound.Welcome, beats *greeting, err error) {
	ctx, cancel := context.WithTimeout(ctx, outbound.AnswerWithin)
	defer cancel()
	stream, err := conn.AcceptStream(ctx)
	if err != nil {
		return w, nil, err
	}
	defer context.AfterFunc(ctx, stream.Reset)()
	var hello outbound.Hello
	if err := outbound.Read(stream, &hello); err != nil {
		return w, nil, err
	}
	if hello.Leave {
		w, err = r.Hosts.leave(ctx, conn.Peer(), from)
	} else {
		w, err = r.Hosts.admit(ctx, conn.Peer(), from, hello)
	}
	if err != nil {
		r.Log.Error("Looking up an agent failed", "error", err)
		w = outbound.Welcome{Refused: "the server could not look up the agent", Temporary: true}
	}
	w.Streams, w.Wait = hello.Streams, hello.Wait
	beats = &greeting{Stream: stream, nonce: hello.Nonce}
	err = outbound.Write(stream, w)
	if hello.Nonce == "" || w.Refused != "" {
		err = errors.Join(err, stream.Close())
	}
	return w, beats, err
}

// endAll tells all agents that the server is stopping, so that they reconnect soon.
func (r *Relay) endAll() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, a := range r.agents {
		go func() { _ = a.conn.Close(session.CodeShutdown, "the server is shutting down") }() // ends at once, or with the socket
	}
}

// Enroll calls Hosts.Enroll, and returns the command that installs the agent there.
func (r *Relay) Enroll(ctx context.Context, e *model.Enrollment) (command string, err error) {
	token, err := r.Hosts.Enroll(ctx, e)
	if err != nil {
		return "", err
	}
	return Command(r.Address, r.Identity, token)
}

// agent returns an agent that is connected to this server, or nil.
func (r *Relay) agent(key ed25519.PublicKey) *agent {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.agents[string(key)]
}

// Withdraw closes the connection of an agent.
func (r *Relay) Withdraw(key ed25519.PublicKey) {
	if a := r.agent(key); a != nil {
		a.withdraw()
	}
}

// Connected returns when an agent connected to any server, or zero if it is not connected.
func (r *Relay) Connected(key ed25519.PublicKey) time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, _, since := r.locate(key)
	return since
}

// Names returns the connected hosts, and when each connected.
// It returns the same map until a connection changes, so callers must not modify it.
func (r *Relay) Names() map[string]time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.names != nil {
		return r.names
	}

	out := make(map[string]time.Time, len(r.agents))
	for p := range r.peers {
		for _, a := range p.agents {
			out[a.Name] = a.Since
		}
	}
	for _, a := range r.agents {
		out[a.name] = a.since
	}
	r.names = out
	return out
}

// Count is how many agents are connected.
func (r *Relay) Count() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.agents)
}

// present returns the keys of all connected agents.
func (r *Relay) present() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Keys(r.agents))
}
