package fleet

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"volant/wire"
	"volant/wire/frame"
	"volant/wire/session"
)

// Register sends a set to an agent that has wire.FeatureWatch, and returns the set's status. run is Link.Run.
func Register(ctx context.Context, run func(context.Context, *Request) (*Answer, error), set wire.WatchSet) (wire.Hint, error) {
	task := wire.WatchTask(set)
	task.ID.Host = wire.WatchModule + "/" + rand.Text()
	ans, err := run(ctx, &Request{Task: task})
	if err != nil {
		return wire.Hint{}, err
	}
	return wire.HintOf(ans.Outcome)
}

// Errors of Listen.
var (
	ErrCannotWatch = errors.New("the agent cannot watch resources")
	ErrFlood       = errors.New("the agent sent too many messages")
	ErrInvalidHint = errors.New("the agent sent an invalid hint")

	errNoLogin = errors.New("an SSH login is required")
)

// Limits of what a listener reads from an agent. Agents send a hint per second and key, but those
// of a whole idle timeout may arrive together.
const (
	maxHintFrame   = 256 << 10
	hintsPerSecond = 2
	hintBurst      = 50
)

// SharedLinks groups the targets that lead to the same agent.
func (f *Fleet) SharedLinks(ctx context.Context, targets []Target) (groups [][]Target) {
	index := map[linkKey]int{}
	for _, t := range targets {
		key, _ := keyOf(ctx, f.shared, &t)
		i, ok := index[key]
		if !ok {
			i, index[key], groups = len(groups), len(groups), append(groups, nil)
		}
		groups[i] = append(groups[i], t)
	}
	return groups
}

// Listen connects to the resident agent of t once, and calls hint for each Hint of the keys, of
// which there are at most wire.MaxWatchSets. It returns why the link failed or ended. The fleet must
// have Config.Listener. SSH is only used if mayLogIn, and never to install an agent.
func (f *Fleet) Listen(ctx context.Context, t Target, mayLogIn bool, keys []string, hint func(wire.Hint)) error {
	t.Transient, t.Enrol.Passive, t.Enrol.AsRoot, t.SSH.Retries = "", true, nil, 0
	key, to := keyOf(ctx, f.shared, &t)
	d := &dialer{f: f, target: t, key: key, to: to, noLogin: !mayLogIn} // a new one reads the pin that a run may have replaced
	defer d.end()
	f.hosts.Add(1)
	defer f.hosts.Add(-1)
	attempt := 0
	if !mayLogIn {
		attempt = 1 // see sshEvery
	}
	c, err := d.build(ctx, attempt)
	if err != nil {
		return err
	}
	defer c.quic.Close(session.CodeDone, "") //nolint:errcheck // it may have ended
	defer context.AfterFunc(ctx, func() { _ = c.quic.Close(session.CodeDone, "") })()
	if c.hello.Features&wire.FeatureWatch == 0 {
		(&hostLink{conn: c}).goodbye() // it has opened a session
		return ErrCannotWatch
	}
	c.send(&wire.Subscribe{Keys: keys})
	return c.readHints(keys, hint)
}

// readHints reads the control stream of a listener. Frames of every kind count against the limit.
func (c *conn) readHints(keys []string, hint func(wire.Hint)) error {
	c.hints.Limit(maxHintFrame)
	cost := time.Second / time.Duration(hintsPerSecond*len(keys))
	var paidAt time.Time // when the frames so far would have arrived at the allowed rate
	for {
		kind, body, err := c.hints.ReadRaw()
		if errors.Is(err, frame.ErrTooLong) {
			return fmt.Errorf("%w: %w", ErrInvalidHint, err)
		}
		if err != nil {
			return err
		}
		if now := time.Now(); paidAt.Before(now) {
			paidAt = now
		}
		if paidAt = paidAt.Add(cost); time.Until(paidAt) > hintBurst*time.Second/hintsPerSecond {
			return ErrFlood
		}
		if kind != wire.KindHint {
			continue
		}
		var h wire.Hint
		if err := h.ParseBody(body); err != nil {
			return fmt.Errorf("%w: %w", ErrInvalidHint, err)
		}
		if slices.Contains(keys, h.Key) {
			hint(h.Printable())
		}
	}
}
