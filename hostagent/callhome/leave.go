package callhome

import (
	"context"
	"errors"
	"fmt"
	"time"

	"volant/hostagent/home"
	"volant/internal/wait"
	"volant/wire/session"
)

// Errors of Leave.
var (
	// ErrNotEnrolled says that the server does not know the agent.
	ErrNotEnrolled = errors.New("this host is not enrolled")
	// ErrNoAnswer says that the server has not confirmed the departure in time.
	ErrNoAnswer = errors.New("the server has not confirmed the departure")
)

// leaveRetry is the pause between attempts to leave, and between looks at whether the host is
// still away.
const leaveRetry = time.Second

// Leave tells a server that this host terminates on purpose, and tries until ctx ends. After a
// success the agent does not connect to that server before the next boot.
func (c *Caller) Leave(ctx context.Context, s home.Call) error {
	_, leftBefore := home.Departure(c.Home, s.Relay)
	if err := home.SaveDeparture(c.Home, s.Relay); err != nil { // first, because the server ends the agent's connection
		return err
	}
	err := c.announce(ctx, s)
	for errors.Is(err, ErrNoAnswer) && wait.Sleep(ctx, leaveRetry) {
		err = c.announce(ctx, s)
	}
	if err != nil && !leftBefore {
		return errors.Join(err, home.ForgetDeparture(c.Home, s.Relay))
	}
	return err
}

func (c *Caller) announce(ctx context.Context, s home.Call) error {
	conn, err := c.dial(ctx, s, true)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNoAnswer, err)
	}
	defer conn.Close(session.CodeDone, "") //nolint:errcheck // it may have ended
	hello := c.Hello
	hello.Leave = true
	switch w, _, err := greet(ctx, conn, hello); {
	case err != nil:
		return fmt.Errorf("%w: %w", ErrNoAnswer, err)
	case w.Gone:
		return ErrNotEnrolled
	case w.Refused != "":
		return fmt.Errorf("%w: %s", ErrNoAnswer, w.Refused)
	case !w.Left:
		return ErrNoAnswer
	}
	return nil
}

// stayAway waits while the host has left a server in this boot. It reports false if ctx has ended.
func (c *Caller) stayAway(ctx context.Context, s home.Call) bool {
	for logged := false; ; logged = true {
		if _, thisBoot := home.Departure(c.Home, s.Relay); !thisBoot {
			return true
		}
		if !logged {
			c.Log.Info("This host has left the server, and does not connect before the next boot", "server", s.Addresses[0])
		}
		if !wait.Sleep(ctx, leaveRetry) {
			return false
		}
	}
}
