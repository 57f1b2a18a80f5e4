package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"sync"
	"time"

	"volant/hostagent/home"
	"volant/hostagent/lockout"
	"volant/hostagent/undo/space"
	"volant/hostagent/unitfile"
	"volant/wire"
	"volant/wire/frame"
	"volant/wire/session"
)

// welcomeTimeout bounds the wait for Welcome on a new connection.
const welcomeTimeout = 15 * time.Second

var runsSystemd = sync.OnceValue(func() bool { return unitfile.Booted("/") })

// link is one connection of a session.
type link struct {
	agent *Agent
	sess  *agentSession // set before welcomed is closed
	conn  session.Conn
	since time.Time // when the connection was accepted
	// compress says that the controller reads compressed results. It is set before welcomed
	// is closed.
	compress bool
	announce bool // see wire.Welcome.Announce; it is set with compress
	// sshConnection is wire.Welcome.Connection. It is set before welcomed is closed.
	sshConnection string

	ctl   *frame.Writer
	ctlMu sync.Mutex // guards ctl

	mu          sync.Mutex // guards what follows
	waiting     int        // idle slots
	open        int        // open slots, idle or busy
	drain       bool
	permittedAt time.Time // when checkPermission last asked
	slots       sync.WaitGroup

	ahead readAhead
	// welcomed is closed once the controller's Welcome has come. Slots are opened before, so
	// that its first sub-task can follow at once.
	welcomed chan struct{}
}

// ServeConn serves one connection until it ends. It opens the control stream, sends Hello,
// and pulls sub-tasks on its slots. When ctx ends, it takes no new sub-tasks.
//
//	agent        Hello, Pull, Pull           Result, Pull
//	controller                 Welcome, Task
func (a *Agent) ServeConn(ctx context.Context, conn session.Conn) error {
	if session.Pooled(conn) {
		return a.servePooled(ctx, conn)
	}
	l := &link{agent: a, conn: conn, since: time.Now(), welcomed: make(chan struct{})}
	defer l.slots.Wait() // running sub-tasks finish, with or without a link
	r, err := l.greet(ctx)
	if err != nil {
		return err
	}
	w, err := l.welcome(ctx, r)
	if err != nil {
		_ = conn.Close(session.CodeProtocol, err.Error())
		return err
	}
	if w.Listener && a.cfg.Watcher != nil {
		a.revokeKeys(w.Revoked)
		l.serveListener(ctx, r)
		return nil
	}
	sess, err := a.admit(w, l)
	if errors.Is(err, errFenced) {
		_ = conn.Close(session.CodeFenced, err.Error())
		return err
	}
	if err != nil {
		l.send(&wire.Refused{Code: wire.RefusedBusy, Text: err.Error()})
		_ = conn.Close(session.CodeRefused, err.Error())
		return err
	}
	l.sess, l.sshConnection = sess, w.Connection
	l.compress, l.announce = w.Compressed, w.Announce
	close(l.welcomed)
	stop := context.AfterFunc(ctx, func() {
		l.send(&wire.Drain{Reason: "the agent is stopping"})
		l.mu.Lock()
		l.drain = true
		l.mu.Unlock()
	})
	defer stop()
	goodbye := l.control(r)
	if goodbye {
		l.ahead.wait() // logging the used answers needs the session's workers
		a.end(sess, true)
		_ = conn.Close(session.CodeDone, "")
	} else {
		_ = conn.Close(session.CodeProtocol, "the control stream ended")
		sess.detach(l)
	}
	return nil
}

// greet opens the control stream and the first slots. It writes Hello and their Pulls without a
// pause, so that they leave in one packet.
func (l *link) greet(ctx context.Context) (control *frame.Reader, err error) {
	hello := l.agent.hello()
	var streams [1 + wire.IdleSlots]session.Stream
	for i := range streams {
		if streams[i], err = l.conn.OpenStream(ctx); err != nil {
			return nil, fmt.Errorf("opening the first streams: %w", err)
		}
	}
	l.ctl = frame.NewWriter(streams[0])
	if err := l.ctl.Send(hello); err != nil {
		return nil, fmt.Errorf("sending Hello: %w", err)
	}
	for _, s := range streams[1:] {
		pull(s)
	}
	l.waiting, l.open = wire.IdleSlots, wire.IdleSlots
	l.slots.Add(wire.IdleSlots)
	for _, s := range streams[1:] {
		go l.slot(s) // ends with its stream, or when enough other slots are idle
	}
	return frame.NewReader(streams[0]), nil
}

// awaitWelcome waits for the controller's Welcome. It reports false if the connection ended first.
func (l *link) awaitWelcome() bool {
	select {
	case <-l.welcomed:
		return true
	case <-l.conn.Context().Done():
	}
	select { // it may have come first
	case <-l.welcomed:
		return true
	default:
		return false
	}
}

func (l *link) welcome(ctx context.Context, r *frame.Reader) (*wire.Welcome, error) {
	timer := time.AfterFunc(welcomeTimeout, func() { _ = l.conn.Close(session.CodeProtocol, "no Welcome") })
	defer timer.Stop()
	stop := context.AfterFunc(ctx, func() { _ = l.conn.Close(session.CodeShutdown, "the agent is stopping") })
	defer stop()
	m, err := r.Read()
	if err != nil {
		return nil, fmt.Errorf("waiting for Welcome: %w", err)
	}
	switch m := m.(type) {
	case *wire.Welcome:
		if m.Version < wire.MinVersion || m.Version > wire.Version {
			return nil, fmt.Errorf("the controller chose protocol %d, this agent supports %d to %d", m.Version, wire.MinVersion, wire.Version)
		}
		return m, nil
	case *wire.Refused:
		return nil, fmt.Errorf("refused by the controller: %s", m.Text)
	}
	return nil, fmt.Errorf("got %s, expected Welcome", m.Kind())
}

// maxControlWork bounds the concurrent requests on the control stream. It exceeds the number of slots of a
// link. At the limit, the stream is not read until a request is done.
const maxControlWork = 2 * wire.MaxSlots

// control reads the control stream until it ends. It reports whether it ended with Goodbye.
func (l *link) control(r *frame.Reader) bool {
	tokens := make(chan struct{}, maxControlWork)
	aside := func(do func()) {
		tokens <- struct{}{} // returned when do ends, at the latest with the connection
		l.slots.Go(func() {
			defer func() { <-tokens }()
			do()
		})
	}
	for {
		m, err := r.Read()
		if _, ok := errors.AsType[*frame.UnknownError](err); ok {
			l.agent.unknownMessages.Add(1)
			continue
		}
		if err != nil {
			if !errors.Is(err, io.EOF) {
				l.sess.log.Debug("Connection closed", "err", err)
			}
			return false
		}
		switch m := m.(type) {
		case *wire.Ping:
			l.send(&wire.Pong{N: m.N, Fill: m.Fill[:min(len(m.Fill), wire.MaxFill)]})
		case *wire.Ack:
			l.sess.journal.Ack(m.ID)
		case *wire.Used:
			l.ahead.used(l, m)
		case *wire.Cancel:
			aside(func() { // ends with the sub-task's processes
				l.sess.cancelTask(m.ID)
				l.send(&wire.Ended{ID: m.ID})
			})
		case *wire.Drain:
			l.mu.Lock()
			l.drain = true
			l.mu.Unlock()
		case *wire.Reset:
			aside(func() { // ends with the warm workers and servers
				l.agent.reset(l.sess.key.controller)
				l.send(&wire.Pong{})
			})
		case *wire.Goodbye:
			return true
		default:
			l.agent.unknownMessages.Add(1)
		}
	}
}

// send sends on the control stream. A failure to write also ends the link, so it is not
// reported.
func (l *link) send(m wire.Message) {
	l.ctlMu.Lock()
	defer l.ctlMu.Unlock()
	_ = l.ctl.Send(m)
}

// closeReplaced closes a link whose session has a newer one.
func (l *link) closeReplaced() {
	_ = l.conn.Close(session.CodeReplaced, "replaced by a newer connection")
}

// refill opens slots until wire.IdleSlots are idle.
func (l *link) refill() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.waiting < wire.IdleSlots && l.open < wire.MaxSlots && !l.drain && l.conn.Context().Err() == nil {
		l.waiting++
		l.open++
		l.slots.Add(1)
		go l.openSlot() // ends with its stream, or when enough other slots are idle
	}
}

// slotBusy counts a slot that got work, and opens more if it was the last idle one.
func (l *link) slotBusy() {
	l.mu.Lock()
	l.waiting--
	few := l.waiting == 0
	l.mu.Unlock()
	if few {
		l.refill()
	}
}

// slotIdle counts a slot that is free again. It reports whether the slot should wait for more work, which it
// need not if enough others are idle.
func (l *link) slotIdle() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.waiting >= 4*wire.IdleSlots || l.drain {
		return false
	}
	l.waiting++
	return true
}

func (l *link) slotClosed(waiting bool) {
	l.mu.Lock()
	l.open--
	if waiting {
		l.waiting--
	}
	l.mu.Unlock()
	l.refill()
	l.slots.Done()
}

func (a *Agent) hello() *wire.Hello {
	host, _ := os.Hostname()
	var m runtime.MemStats
	if a.cfg.JournalDir != "" { // takes longer than a short local session can spare
		runtime.ReadMemStats(&m)
	}
	return &wire.Hello{
		Version: wire.Version, MinVersion: wire.MinVersion, Agent: a.cfg.Version,
		BootID: a.bootID, JournalID: a.currentJournalID(), Clock: time.Now().UnixNano(),
		Hostname: host, User: a.user, UID: int64(uint32(os.Getuid())),
		System: runtime.GOOS, Arch: runtime.GOARCH, PID: int64(os.Getpid()),
		Slots: wire.MaxSlots, Memory: m.Sys - m.HeapReleased, Digest: a.cfg.Digest, Transient: a.cfg.Transient,
		Features: a.features(), Verdicts: a.resident() && lockout.HasVerdicts(), Guards: lockout.OtherGuards(nil),
		Machine: home.MachineHash(), FIPS: home.InFIPSMode(),
		NoSystemd: a.resident() && !runsSystemd(),
		DiskFull:  a.resident() && space.Full(a.cfg.UndoDir),
	}
}

// features are the optional parts of the protocol that this agent serves.
func (a *Agent) features() wire.Feature {
	f := wire.FeaturesFixed
	if a.cfg.UndoDir != "" {
		f |= wire.FeatureUndo
	}
	if a.cfg.UndoDir != "" && a.resident() {
		f |= wire.FeatureLockout
	}
	if a.cfg.Watcher != nil {
		f |= wire.FeatureWatch
	}
	return f
}
