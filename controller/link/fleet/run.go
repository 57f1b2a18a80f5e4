package fleet

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"sync/atomic"
	"time"

	"lukechampine.com/blake3"

	"volant/internal/procs"
	"volant/internal/throttle"
	"volant/stage"
	"volant/wire"
)

// endedTimeout bounds the wait for the end of a cancelled sub-task.
const endedTimeout = 15 * time.Second

// settleTimeout bounds the wait for the outcome of a cancelled sub-task, apart from that for room.
const settleTimeout = 5 * time.Second

// exchange is one sub-task between sending it and its result. It may take several
// connections.
type exchange struct {
	l     *hostLink
	r     *Request
	sent  *wire.Hello // from the agent that it was last sent to; nil: not sent yet
	over  *conn       // on which it was sent; nil if an earlier run sent it
	ans   Answer
	due   *wait  // watches whether the agent answers in time
	paced func() // lets another request go; see conn.pace
	// flushed says that a request for the sub-task has been written. Other goroutines read it.
	flushed atomic.Bool
	// broken counts slots lost while the link stayed up.
	broken   int
	messages int                // how many messages the agent sent about this sub-task
	served   map[wire.Hash]bool // files that the agent asked for
	got      struct {           // of the file being received
		spread func() // frees the other processors, which a large file uses; nil if none are used
		size   int64
		sum    *blake3.Hasher
		done   *wire.FileDone
		err    error
	}
}

// Run runs a sub-task on the host and returns its result. It implements Link.
func (l *hostLink) Run(ctx context.Context, r *Request) (*Answer, error) {
	begin := time.Now()
	x := &exchange{l: l, r: r, sent: r.Before}
	interrupt := ctx
	if r.Finishing != nil {
		var release func()
		ctx, release = untilFinished(ctx, &x.flushed, r.Finishing)
		defer release()
	}
	if r.Sink != nil && l.limited() {
		release, err := acquireBehindTransfers(ctx, l.f.fetches)
		if err != nil {
			return nil, x.closeSink(context.Cause(ctx))
		}
		defer release()
	}
	x.ans.Collected = r.Before != nil
	r.Task.Live = r.Output != nil
	r.Complete()
	out, err := x.deliverInTurn(ctx, interrupt)
	if x.got.spread != nil {
		x.got.spread()
	}
	if r.Sink != nil {
		err = x.closeSink(err)
	}
	if err != nil {
		if x.ans.Outcome != nil { // the run was interrupted; its journal keeps the outcome
			return &x.ans, err
		}
		if x.ans.Acknowledge != nil { // it is done, but the file it sent cannot be sent again
			x.ans.Acknowledge()
		}
		return nil, err
	}
	x.ans.Outcome = out
	if d, ok := l.build.(*dialer); ok && r.Task.Profile {
		x.ans.Installed = d.installed.Swap(false)
	}
	if f := out.Fault; f != nil {
		err = f
		if f.Code == wire.FaultLost {
			err = ErrLost
		}
		if !r.Hold && r.Task.Undo == nil {
			return nil, err
		}
		x.ans.Total = time.Since(begin)
		return &x.ans, err
	}
	if strings.HasPrefix(out.Path, "python") {
		l.unionUsed(r)
	}
	x.ans.Total, x.ans.Received = time.Since(begin), x.got.size
	for f := range r.files() {
		if !x.served[f.Hash] {
			x.ans.Spared += f.Size
		}
	}
	l.f.cfg.Metrics.Staged("spared", x.ans.Spared)
	return &x.ans, nil
}

// Complete lists the files of the request in its Task.
func (r *Request) Complete() {
	r.Task.Files = make([]wire.TaskFile, len(r.Files))
	for i := range r.Files {
		r.Task.Files[i] = taskFile(&r.Files[i])
	}
	if r.Task.Then != nil && r.Later != nil {
		f := taskFile(r.Later)
		r.Task.Then.File = &f
	}
}

// files are all files that the agent may ask for while the sub-task runs.
func (r *Request) files() iter.Seq[*stage.File] {
	return func(yield func(*stage.File) bool) {
		for i := range r.Files {
			if !yield(&r.Files[i]) {
				return
			}
		}
		if r.Later != nil {
			yield(r.Later)
		}
	}
}

func taskFile(f *stage.File) wire.TaskFile {
	return wire.TaskFile{Arg: f.Arg, Suffix: f.Suffix, Hash: f.Hash, Size: f.Size}
}

// deliver sends the sub-task and returns its outcome. If the connection is lost, it asks
// the agent over the next one what became of the sub-task.
func (x *exchange) deliver(ctx context.Context) (*wire.Outcome, error) {
	lost := time.Now()
	var flaps flapping
	for {
		asked := time.Now()
		c, err := x.l.await(ctx, lost, x.sent != nil)
		x.ans.Connect += time.Since(asked)
		if err != nil {
			if ctx.Err() != nil && x.sent != nil {
				x.l.cancelLater(x.r.Task.ID)
				err = errors.Join(err, ErrNotStopped)
			}
			return nil, err
		}
		up, heard := time.Now(), x.messages
		c.active.Add(1)
		out, err := x.tryConn(ctx, c)
		c.active.Add(-1)
		switch {
		case err == nil:
			return out, nil
		case ctx.Err() != nil && x.sent != nil:
			stopped := x.cancel(c)
			x.settle(ctx, c)
			if !stopped {
				return nil, errors.Join(context.Cause(ctx), ErrNotStopped)
			}
			return nil, context.Cause(ctx)
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case x.got.err != nil: // the file that is being received cannot be written
			x.cancel(c)
			c.ack(x.r.Task.ID)
			return nil, err
		case !errors.Is(err, errLink):
			return nil, err
		}
		if err := x.l.fenced(c); err != nil {
			return nil, err
		}
		lost = time.Now()
		x.ans.Reconnects++
		if flaps.lost(up, lost, x.messages != heard, x.l.window) {
			return nil, &Unreachable{Host: x.l.name, Err: &agentError{c.lost()}}
		}
		if err := flaps.pause(ctx); err != nil {
			return nil, err
		}
	}
}

// tryConn sends the sub-task, or asks for its outcome, over one connection. The error
// errLink means that the connection was lost.
func (x *exchange) tryConn(ctx context.Context, c *conn) (*wire.Outcome, error) {
	for {
		if err := x.l.f.cfg.Lease.Wait(ctx); err != nil {
			return nil, err
		}
		begin := time.Now()
		s, err := c.take(ctx)
		if err != nil {
			return nil, err
		}
		x.ans.Wait += time.Since(begin)
		body, again, err := x.onSlot(ctx, c, s)
		switch {
		case err == nil && !again:
			c.follow(s, x.r.Ahead)
			x.ans.Agent = c.quic.Peer()
			out, body := c.f.readable(body)
			if f := out.Fault; f != nil && f.Code == wire.FaultOverlap {
				return out, nil // without Ack, which could arrive late and discard the real result
			}
			if f := out.Fault; f == nil || f.Code != wire.FaultWithdrawn {
				if id := x.r.Task.ID; x.r.Hold {
					x.ans.Body = body
					x.ans.Acknowledge = func() { c.ack(id) }
				} else {
					c.ack(id)
				}
				return out, nil
			}
			x.sent = nil // the agent did nothing: send it again
			if x.broken++; x.broken > maxBroken {
				return nil, out.Fault
			}
			if err := x.restart(); err != nil {
				return nil, err
			}
			continue
		case err == nil:
			c.put(s)
			continue // the agent does not know the sub-task: send it
		}
		s.s.Reset()
		x.r.Room.Drop()
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		var gone *lostSlot
		if !errors.As(err, &gone) {
			return nil, err
		}
		if !c.alive() {
			return nil, errLink
		}
		// The agent closed this slot only, or broke the protocol. Ask it what became
		// of the sub-task, at most maxBroken times.
		x.l.f.log.Debug("Slot lost", "task", x.r.Task.ID.String(), "err", err)
		if x.broken++; x.broken > maxBroken {
			return nil, fmt.Errorf("the agent violated the protocol: %w", err)
		}
	}
}

// maxBroken is how many slots one sub-task may lose while its link is up.
const maxBroken = 3

// lostSlot is the error for a slot that was closed or had a message that makes no sense.
type lostSlot struct{ err error }

func (e *lostSlot) Error() string { return e.err.Error() }
func (e *lostSlot) Unwrap() error { return e.err }

// onSlot sends the sub-task on a slot, or asks for it if it was sent before. again is
// true if the agent does not know it, so that it has to be sent.
func (x *exchange) onSlot(ctx context.Context, c *conn, s *slot) (body []byte, again bool, err error) {
	for _, id := range c.takeAcks() {
		if err := s.w.Put(&wire.Ack{ID: id}); err != nil {
			return nil, false, err
		}
	}
	for _, u := range c.takeUsed() {
		if err := s.w.Put(u); err != nil {
			return nil, false, err
		}
	}
	asking := x.sent != nil
	x.r.Task.Ahead = nil
	if !asking && x.r.Ahead != nil {
		x.r.Task.Ahead = x.r.Ahead.begin(c, x.r.Task.ID)
	}
	if asking {
		err = s.w.Put(&wire.Collect{ID: x.r.Task.ID})
	} else {
		err = s.w.Put(&x.r.Task)
	}
	if err != nil {
		s.w.Discard()
		return nil, false, err // too long or not encodable: nothing was sent
	}
	stop := context.AfterFunc(ctx, s.s.Reset)
	defer func() {
		if !stop() && err == nil {
			err = context.Cause(ctx)
		}
	}()
	x.r.SentTo = c.hello
	if !asking {
		x.sent, x.over = c.hello, c
		x.ans.Collected = false
		if x.r.Sending != nil {
			x.r.Sending(c.hello, c.quic.Peer() == nil || c.hello.Transient)
		}
	}
	if x.paced, err = c.pace(ctx); err != nil {
		return nil, false, err
	}
	x.ans.RoundTrips++
	x.due = c.expect()
	defer x.answered()
	c.releaseWelcome()
	x.flushed.Store(true)
	if err := s.w.Flush(); err != nil {
		return nil, false, &lostSlot{err}
	}
	if asking {
		again, err = x.state(c, s)
		if err != nil || again {
			return nil, again, err
		}
	}
	body, err = x.listen(ctx, c, s)
	return body, false, err
}

// answered stops the watch for an overdue answer.
func (x *exchange) answered() {
	if x.paced != nil {
		x.paced()
	}
	if x.due != nil {
		x.due.answered.Store(true)
	}
}

// state reads what became of a sub-task that was sent before.
func (x *exchange) state(c *conn, s *slot) (again bool, err error) {
	m, err := s.r.Read()
	if err != nil {
		return false, &lostSlot{err}
	}
	x.answered()
	st, ok := m.(*wire.State)
	if !ok || st.ID != x.r.Task.ID {
		return false, &lostSlot{fmt.Errorf("got %s, expected State", m.Kind())}
	}
	x.messages++
	switch st.State {
	case wire.StateRunning, wire.StateDone:
		return false, nil
	case wire.StateUnknown:
		// "Unknown" means that it never arrived only if the agent still has the journal
		// from when it was sent. With another journal it may have run.
		if x.sent.BootID == c.hello.BootID && x.sent.JournalID == c.hello.JournalID {
			x.sent = nil
			return true, x.restart()
		}
		if x.over != nil && !errors.Is(x.over.lost(), errFlapping) {
			return false, &ReplacedError{Refusal: x.over.lost()}
		}
	}
	return false, ErrLost
}

// restart prepares for sending the sub-task again: what was received of a file is
// dropped.
func (x *exchange) restart() error {
	if x.r.Sink == nil || x.got.size == 0 {
		x.got.done = nil // set if the file was empty
		return nil
	}
	if r, ok := x.r.Sink.(stage.Restarter); ok && r.Restart() == nil {
		x.got.size, x.got.sum, x.got.done, x.got.err = 0, nil, nil, nil
		return nil
	}
	return errors.New("the connection was lost while receiving a file")
}

// listen reads the agent's messages about the sub-task until its result is complete.
func (x *exchange) listen(ctx context.Context, c *conn, s *slot) ([]byte, error) {
	var body []byte
	var b budget
	for {
		m, err := s.r.Read()
		if err != nil {
			return nil, &lostSlot{err}
		}
		x.messages++
		x.answered()
		if err := x.countUnasked(&b, m); err != nil {
			return nil, err
		}
		switch m := m.(type) {
		case *wire.Want:
			x.ans.RoundTrips++
			if err := x.serve(ctx, s, &b, m); err != nil {
				return nil, err
			}
		case *wire.Started:
		case *wire.Output:
			if x.r.Output != nil {
				x.r.Output(m.Stream, m.Data)
			}
		case *wire.Data:
			if x.receive(m.Data); x.got.err != nil {
				return nil, x.got.err
			}
			if err := c.waitForLimit(ctx, len(m.Data)); err != nil {
				return nil, err
			}
		case *wire.FileDone:
			x.got.done = m
		case *wire.Result:
			if body, err = x.join(ctx, s, body, m); err != nil || !m.More {
				return body, err
			}
		default:
			return nil, &lostSlot{fmt.Errorf("unexpected %s on a slot", m.Kind())}
		}
	}
}

func (x *exchange) receive(p []byte) {
	if x.got.sum == nil {
		x.got.sum = blake3.New(32, nil)
	}
	if x.got.size += int64(len(p)); x.got.size >= bulk && x.got.spread == nil {
		x.got.spread = procs.All()
	}
	x.got.sum.Write(p)
	x.l.f.cfg.Metrics.Staged("received", int64(len(p)))
	_, x.got.err = x.r.Sink.Write(p)
}

// closeSink closes the file that was received, and tells it whether it is complete. It
// returns err, or else the error of the file.
func (x *exchange) closeSink(err error) error {
	ferr := x.got.err
	var sum wire.Hash
	if x.got.sum == nil {
		x.got.sum = blake3.New(32, nil)
	}
	x.got.sum.Sum(sum[:0])
	switch {
	case err != nil:
		ferr = err
	case ferr != nil:
	case x.got.done == nil && x.got.size == 0: // the module said in its result why there is none
		_ = x.r.Sink.Close(errors.New("no file was sent"))
		return nil
	case x.got.done == nil || x.got.done.Size != x.got.size || x.got.done.Hash != sum:
		ferr = stage.ErrHash
	case x.got.done.Text != "":
		ferr = errors.New(x.got.done.Text)
	}
	if cerr := x.r.Sink.Close(ferr); ferr == nil {
		ferr = cerr
	}
	return ferr
}

// cancel tells the agent to end the sub-task, and waits until its processes are gone.
// stopped says that the agent told so.
func (x *exchange) cancel(c *conn) (stopped bool) {
	id := x.r.Task.ID
	ended := c.expectEnded(id)
	c.send(&wire.Cancel{ID: id})
	select {
	case <-ended:
		stopped = c.alive()
	case <-time.After(endedTimeout):
	}
	if !c.alive() {
		x.l.cancelLater(id)
	}
	return stopped
}

// settle asks the agent for the outcome of a cancelled sub-task: it may have been done
// before the agent heard of that. Only undo and runs that can be resumed need this. A sub-task
// that sends a file is left out, since the file cannot be kept.
func (x *exchange) settle(ctx context.Context, c *conn) {
	if !x.r.Hold && x.r.Task.Undo == nil || x.r.Sink != nil || !c.alive() {
		return
	}
	ctx, stop := throttle.WithTimeout(context.WithoutCancel(ctx), settleTimeout, context.DeadlineExceeded)
	defer stop()
	s, err := c.take(ctx)
	if err != nil {
		return
	}
	body, again, err := x.onSlot(ctx, c, s)
	if err != nil || again {
		s.s.Reset()
		return
	}
	c.put(s)
	id := x.r.Task.ID
	x.ans.Outcome, x.ans.Body = c.f.readable(body)
	if x.r.Hold {
		x.ans.Acknowledge = func() { c.ack(id) }
	} else {
		c.ack(id)
	}
}

// cancelLater cancels the sub-task when the agent is connected again.
func (l *hostLink) cancelLater(id wire.TaskID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cancels == nil {
		l.cancels = map[wire.TaskID]struct{}{}
	}
	if len(l.cancels) < wire.MaxWant {
		l.cancels[id] = struct{}{}
	}
}
