// Package fleet connects the controller to its agents and sends them sub-tasks. An
// agent that runs is connected over QUIC; SSH is used only to install or start one.
// If a connection is lost, it is made again, and no sub-task runs twice.
//
//	f, err := fleet.New(fleet.Config{...})  one per run
//	l, err := f.Link(ctx, target)           one per destination of SSH; shared
//	a, err := l.Run(ctx, &fleet.Request{})  one sub-task
//	f.Close()                               Goodbye to every agent
package fleet

import (
	"context"
	"crypto/ed25519"
	"errors"
	"strings"
	"time"

	"volant/bootstrap"
	"volant/bootstrap/enrol"
	"volant/controller/link/inflight"
	"volant/stage"
	"volant/wire"
)

// Target is a host to link to.
type Target struct {
	Name string            // inventory name, for messages
	SSH  bootstrap.Options // how to log in; where that leads also names the link
	// Enrol are wishes for the agent: port, listen address. Controller and
	// Protocol are filled in by the fleet.
	Enrol enrol.Request
	// Transient asks for an agent that ends with the run: enrol.TransientAlways,
	// or enrol.TransientAbsent where none serves.
	Transient string
	// Fallback is what may replace an agent that cannot run on the host.
	Fallback Fallback
	// HasPlugin says that SSH.Command stands in for a connection plugin that is installed.
	HasPlugin bool
	// Way is how an agent is reached that was installed over SSH: WayRelay, WayAny, or "" for
	// directly.
	Way string
	// Relay, when set, is the only way to the host.
	Relay *Relay
	// Reconnect is how long a lost link is tried again before the host is
	// unreachable; 0: the fleet's.
	Reconnect time.Duration
}

// Request is one sub-task.
type Request struct {
	// Task says what to run; its Files are filled in from Files.
	Task wire.Task
	// Files are staged on the host before the module runs.
	Files []stage.File
	// Later is staged if what Task.Then says needs it; it is Task.Then.File.
	Later *stage.File
	// Union serves the manifests that Task.Python names and their files.
	Union Opener
	// Sink receives the file that the module sends (wire.GetModule).
	Sink stage.Sink
	// Before is the agent that the sub-task may have been sent to by a process
	// that did not live to hear of it: it is asked first, as after a lost link.
	Before *wire.Hello
	// Sending, when set, is called before the sub-task is sent, each time it is,
	// with the agent it goes to. mortal: that agent ends with this process.
	Sending func(agent *wire.Hello, mortal bool)
	// SentTo is set by Run: the agent that the sub-task was last sent to or asked of; nil if there was none.
	SentTo *wire.Hello
	// Hold leaves it to the caller to say Answer.Acknowledge: until then the
	// agent keeps the result for whoever asks again. Where that is a fault, or lost,
	// Run returns the answer along with the error, and so it does with the context's
	// error where the agent said how the cancelled sub-task ended. It does the same for a
	// sub-task with Task.Undo, whose Outcome.Changes count also after a fault.
	Hold bool
	// Finishing, when set, lets a sub-task that was sent finish although the context is canceled.
	// It is called at that moment, by another goroutine.
	Finishing func()
	// Ahead, when set, has the agent read ahead after the sub-task.
	Ahead *Reading
	// Room, when set, is where a large result waits until the controller has memory for it.
	Room *inflight.Share
	// Output, when set, receives output of the module while it runs: stream 1
	// is stdout, 2 stderr. It must not block. Pieces are left out where the link is
	// slower than the module; the result has all.
	Output func(stream uint8, p []byte)
}

// Answer is what became of a sub-task that ran.
type Answer struct {
	*wire.Outcome               // Result.Dict is the module's result; Fault is nil
	Total         time.Duration // from Run to the answer, on the controller
	Connect       time.Duration // of it, until the link was up
	Wait          time.Duration // of it, waiting for a slot
	Age           time.Duration // of an answer that was read ahead: at most this long ago
	Installed     bool          // the agent was installed for it; set only with Task.Profile
	Reconnects    int           // links lost on the way; tests read it to prove that a cut took effect
	// RoundTrips is how often one side waited for the other: once for the
	// result, once for each request for contents, once more after a lost link.
	RoundTrips int
	// Sent are the bytes of the sub-task's files that the host lacked, Spared
	// those it did not ask for, Received those of the file it sent.
	Sent, Spared, Received int64
	Collected              bool   // the agent had it from before: nothing was sent
	Body                   []byte // of a held answer: the outcome as it came
	// Agent is the key of the agent that answered; nil for the one in this process.
	Agent ed25519.PublicKey

	Acknowledge func() // of a held answer: the agent may forget it; else nil
}

// Link is the connection to one agent. It outlives lost connections.
type Link interface {
	// Run runs one sub-task and returns its answer. Errors are ErrLost,
	// *Unreachable, *wire.Fault (the module could not be run at all; nothing
	// was changed unless Fault.Started) or the context's, after the agent said
	// that the cancelled sub-task is over (bounded to 15 s).
	Run(ctx context.Context, r *Request) (*Answer, error)
	// Info is what the agent said of itself when it was last met.
	Info() wire.Hello
}

// ErrLost says that the agent stopped while the sub-task ran: it may or may not
// have completed, and must never be run again.
var ErrLost = errors.New("the agent stopped while the sub-task was running")

// ErrNotStopped goes with the error of a sub-task that was cancelled, and whose host did not
// say that it ended.
var ErrNotStopped = errors.New("the host did not confirm that it stopped")

// Unreachable says that a host cannot be reached. Its text is ansible-core's.
type Unreachable struct {
	Host string
	Err  error
}

// Error is the cause's text, fit to be the host's unreachable message.
func (u *Unreachable) Error() string { return u.Err.Error() }

// Unwrap returns the cause.
func (u *Unreachable) Unwrap() error { return u.Err }

// Censored is the error for a task with no_log: it does not say why connecting failed.
func (u *Unreachable) Censored() *Unreachable {
	if !strings.Contains(u.Error(), bootstrap.ViaSSH) {
		return u
	}
	return &Unreachable{Host: u.Host, Err: errors.New(bootstrap.ViaSSH + "<error censored due to no log>")} //nolint:staticcheck // the text of ansible-core
}
