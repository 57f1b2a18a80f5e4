package fleet

import (
	"context"
	"errors"
	"time"

	"volant/wire/session"
)

// headStart is how long one way may go without an answer before the next is tried in parallel.
func (f *Fleet) headStart() time.Duration {
	return parallelAfter + time.Duration(len(f.dials))*extraPerHandshake
}

// race runs first, and in parallel second once first has gone without an answer
// for parallelAfter since it began. The first that succeeds wins and the other is
// ended. When first fails before second began, its error is returned; else
// second's.
func (d *dialer) race(ctx context.Context, first func(ctx context.Context, began func()) (*conn, error), second func(context.Context) (*conn, error)) (*conn, error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	type end struct {
		conn *conn
		err  error
	}
	var timer *time.Timer
	ended := make(chan end, 1)
	runSecond := func() { // ends with ctx at the latest
		c, err := second(ctx)
		if ended <- (end{c, err}); err == nil {
			stop()
		}
	}
	c, err := first(ctx, func() {
		if timer != nil {
			return
		}
		timer = time.AfterFunc(d.f.headStart(), func() {
			if !d.f.spawn(runSecond) {
				ended <- end{nil, errOver}
			}
		})
	})
	if timer == nil || timer.Stop() {
		return c, err
	}
	if err != nil {
		e := <-ended
		if e.err != nil && errors.Is(err, session.ErrNotServed) {
			return nil, err // the agent's answer says more than the failure of another way
		}
		return e.conn, e.err
	}
	stop()
	closeSecond := func() { // ends with the attempt that was just cancelled
		if e := <-ended; e.conn != nil {
			_ = e.conn.quic.Close(session.CodeReconnect, "another route was faster")
		}
	}
	if !d.f.spawn(closeSecond) {
		closeSecond()
	}
	return c, nil
}
