// Package callhome keeps an outbound connection from an agent to each of its servers, for hosts that accept
// no inbound connections. It carries the links of controllers; see wire/outbound.
package callhome

import (
	"context"
	cryptorand "crypto/rand"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"sync"
	"time"

	"volant/hostagent/home"
	"volant/wire/outbound"
	"volant/wire/session"
)

// Caller calls the servers of a home.
type Caller struct {
	Home     home.Home
	Identity *session.Identity
	Hello    outbound.Hello
	// Serve serves the links that come over one stream, and closes it.
	Serve func(context.Context, io.ReadWriteCloser)
	Log   *slog.Logger
	// Steady disables the inotify watch on the list of servers. The kernel allows a user only about 100
	// instances, and a simulation has more agents than that.
	Steady bool
	// Dials, if set, has an element for each call that awaits the server's answer, and its capacity
	// limits them. Simulated agents share processors with the server, which their retries would
	// starve.
	Dials chan struct{}

	orphans sync.WaitGroup // the links of lost connections, whose sub-tasks are still running
}

// Timing of calls. Many agents lose a server at the same moment. They must not reconnect at the same moment
// or stay synchronized later, so each pause is a random fraction of its bound.
const (
	firstPause  = time.Second
	longPause   = 30 * time.Second // between attempts, at most
	afterEnd    = 20 * time.Second // once the server has ended, which all its agents notice
	whenUnknown = time.Hour        // where the server does not know the agent
	steadyAfter = time.Minute      // a connection that lasted so long was a good one
	renewEvery  = 24 * time.Hour   // leases of controllers are of 30 days
	maxLinks    = 256              // at a time, through one server
)

// Run calls until ctx ends. Without a server to call it returns at once.
func (c *Caller) Run(ctx context.Context) {
	calls, err := c.Home.Calls()
	if err != nil {
		c.Log.Error("Not connecting to any server", "err", err)
	}
	if len(calls) == 0 {
		return
	}
	defer c.orphans.Wait()
	var changed <-chan struct{}
	if !c.Steady {
		if changed, err = watch(ctx, string(c.Home), home.CallsFile); err != nil {
			c.Log.Warn("Changes to the list of servers take effect after a restart", "err", err)
		}
	}
	for ctx.Err() == nil {
		round, stop := context.WithCancel(ctx)
		var all sync.WaitGroup
		for _, s := range calls {
			all.Go(func() { c.keep(round, s) }) // ends with round
		}
		for again := false; !again; {
			select {
			case <-ctx.Done():
				again = true
			case <-changed:
				now, err := c.Home.Calls()
				if again = err == nil && !same(calls, now); again {
					calls = now
				}
			}
		}
		stop()
		all.Wait()
	}
}

// keep connects to one server, and reconnects whenever the connection ends.
func (c *Caller) keep(ctx context.Context, s home.Call) {
	tcp := false // UDP failed
	for try := 0; ; try++ {
		if !c.stayAway(ctx, s) {
			return
		}
		answered, ok := c.awaitTurn(ctx)
		if !ok {
			return
		}
		begun := time.Now()
		conn, err := c.dial(ctx, s, tcp)
		// A busy server has answered over UDP, and TCP would cost it two handshakes instead of one.
		tcp = err != nil && !session.Busy(err)
		if err == nil {
			tcp = conn.RemoteAddr() == session.TunnelAddr.String() // else UDP works again
			err = c.hold(ctx, s, conn, answered)
		} else if s.Proxy != "" && ctx.Err() == nil && !session.Busy(err) {
			c.noteFailure(s, err)
		}
		answered()
		if ctx.Err() != nil {
			return
		}
		if time.Since(begun) > steadyAfter {
			try = 0
		}
		wait := pause(try, err)
		c.Log.Info("Not connected to the server", "server", s.Addresses[0], "err", err, "next_attempt_in", wait.Round(time.Millisecond))
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return
		}
	}
}

// awaitTurn waits for room in Dials, unless ctx ends. release may be called more than once.
func (c *Caller) awaitTurn(ctx context.Context) (release func(), ok bool) {
	if c.Dials == nil {
		return func() {}, true
	}
	select {
	case c.Dials <- struct{}{}:
		return sync.OnceFunc(func() { <-c.Dials }), true
	case <-ctx.Done():
		return nil, false
	}
}

// pause returns how long to wait after a connection ended or failed.
func pause(try int, err error) time.Duration {
	most := min(firstPause<<min(try, 10), longPause)
	var closed *session.ClosedError
	switch {
	case errors.Is(err, errUnknown):
		most = whenUnknown
	case errors.As(err, &closed) && closed.Code == session.CodeShutdown, session.Restarted(err):
		most = max(most, afterEnd)
	}
	return rand.N(most)
}

// errUnknown says that the server knows neither the agent nor its token.
var errUnknown = errors.New("the server does not know this host, and its enrollment token is used up or has expired")

// hold serves what comes over a connection until it ends. It calls answered after the greeting.
func (c *Caller) hold(ctx context.Context, s home.Call, conn session.Conn, answered func()) error {
	defer conn.Close(session.CodeShutdown, "the agent is stopping") //nolint:errcheck // it may have ended
	returning, leaving := home.Departure(c.Home, s.Relay)
	if leaving { // since the dial began
		return errors.New("this host has left")
	}
	nonce := cryptorand.Text()
	hello := c.Hello
	hello.Token, hello.Nonce, hello.Proof = s.Token, nonce, home.ProofFile.Load(c.Home, s.Relay)
	timeout := home.WaitFile.Load(c.Home, s.Relay)
	hello.Wait = timeout > 0
	welcome, beats, err := greet(ctx, conn, hello)
	answered()
	if err != nil {
		return err
	}
	if hello.Proof != "" && welcome.Refused == "" {
		if err := home.ProofFile.Remove(c.Home); err != nil {
			c.Log.Warn("Cannot remove the proof", "err", err)
		}
	}
	c.note(s, welcome)
	if welcome.Gone {
		return errUnknown
	}
	if welcome.Refused != "" {
		return errors.New("the server refused the connection: " + welcome.Refused)
	}
	if _, leaving := home.Departure(c.Home, s.Relay); returning && !leaving {
		if err := home.ForgetDeparture(c.Home, s.Relay); err != nil {
			c.Log.Warn("Cannot remove the note of the departure", "err", err)
		}
	}
	c.Log.Info("Connected to the server", "server", conn.RemoteAddr(), "as", welcome.Name)
	var work sync.WaitGroup
	defer work.Wait()
	if hello.Wait {
		running := ctx                                                  // unlike the context below, it does not end with the connection
		work.Go(func() { c.followProgress(running, conn, s, timeout) }) // ends with conn or running
	}
	ctx, end := context.WithCancel(ctx)
	defer end()
	work.Go(func() { c.renew(ctx, s) })                     // ends with ctx
	work.Go(func() { c.follow(ctx, conn, s.Addresses[0]) }) // as above
	work.Go(func() { sendHeartbeats(ctx, beats) })          // as above
	work.Go(func() { c.followKeys(s, nonce, beats) })       // ends when sendHeartbeats resets the stream
	links := make(chan struct{}, maxLinks)
	var serving sync.WaitGroup
	for {
		stream, err := conn.AcceptStream(ctx)
		if err != nil {
			// Waiting for the links of a lost connection would keep the host offline during a long
			// task.
			owner := &c.orphans
			if ctx.Err() != nil {
				owner = &work
			}
			owner.Go(serving.Wait) // ends with the last sub-task
			return errors.Join(session.Cause(conn), ctx.Err())
		}
		select {
		case links <- struct{}{}:
			serving.Go(func() { // ends with the stream and its sub-tasks
				defer func() { <-links }()
				c.Serve(ctx, outbound.Channel{Stream: stream})
			})
		default:
			stream.Reset()
		}
	}
}

// follow closes the connection when the source address of packets to the server changes, so that the agent
// reconnects at once.
func (c *Caller) follow(ctx context.Context, conn session.Conn, server string) {
	if c.Steady {
		return
	}
	if p, ok := conn.(proxied); ok {
		server = p.proxy
	}
	from, moved := source(server), networkChanges(ctx)
	for {
		select {
		case <-moved:
			if now := source(server); now != "" && now != from {
				_ = conn.Close(session.CodeReconnect, "the host's address changed")
				return
			}
		case <-ctx.Done():
			return
		}
	}
}

// note saves the server's answer if it differs from the previous one.
func (c *Caller) note(s home.Call, w outbound.Welcome) {
	if j := c.Home.Joined(s.Relay); j != nil && j.Name == w.Name && j.Refused == w.Refused {
		return
	}
	joined := home.Joined{
		Relay: s.Relay, Name: w.Name, Renamed: w.Renamed, LinkUnused: w.LinkUnused,
		Refused: w.Refused, Temporary: w.Temporary, At: time.Now().UTC().Truncate(time.Second),
	}
	if err := c.Home.SaveJoined(joined); err != nil {
		c.Log.Warn("Cannot save the server's response", "err", err)
	}
}

// noteFailure saves why the server cannot be reached, until it has answered once.
func (c *Caller) noteFailure(s home.Call, err error) {
	if c.Home.Joined(s.Relay) != nil {
		return
	}
	failure := home.DialFailure{Error: err.Error(), Denied: errors.Is(err, errProxyDenied)}
	if err := home.FailureFile.Save(c.Home, s.Relay, failure); err != nil {
		c.Log.Warn("Cannot save the connection error", "err", err)
	}
}

// greet identifies the agent to the server, on a stream that then carries the heartbeats.
func greet(ctx context.Context, conn session.Conn, hello outbound.Hello) (w outbound.Welcome, stream session.Stream, err error) {
	ctx, cancel := context.WithTimeout(ctx, outbound.AnswerWithin)
	defer cancel()
	stream, err = conn.OpenStream(ctx)
	if err != nil {
		return w, nil, err
	}
	defer context.AfterFunc(ctx, stream.Reset)()
	if err := outbound.Write(stream, hello); err != nil {
		return w, nil, err
	}
	err = outbound.Read(stream, &w)
	return w, stream, err
}

// sendHeartbeats sends heartbeats until ctx ends. The intervals vary, so that agents that a run has
// synchronized drift apart again.
func sendHeartbeats(ctx context.Context, stream session.Stream) {
	context.AfterFunc(ctx, stream.Reset)
	for {
		select {
		case <-time.After(session.Heartbeat - rand.N(session.Heartbeat/3)):
		case <-ctx.Done():
			return
		}
		if _, err := stream.Write(make([]byte, outbound.HeartbeatSize)); err != nil {
			return
		}
	}
}

// renew renews the leases of the server's controllers.
func (c *Caller) renew(ctx context.Context, s home.Call) {
	for {
		if err := c.Home.Renew(s); err != nil {
			c.Log.Warn("The leases of the server's controllers cannot be renewed", "err", err)
		}
		select {
		case <-time.After(renewEvery/2 + rand.N(renewEvery/2)):
		case <-ctx.Done():
			return
		}
	}
}

func same(a, b []home.Call) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		if !a[i].Relay.Equal(b[i].Relay) || a[i].Token != b[i].Token || a[i].Proxy != b[i].Proxy ||
			len(a[i].Addresses) != len(b[i].Addresses) || a[i].Addresses[0] != b[i].Addresses[0] {
			return false
		}
	}
	return true
}
