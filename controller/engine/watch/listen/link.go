package listen

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"volant/bootstrap"
	"volant/controller/link/fleet"
	"volant/wire"
)

// NoAgent returns the line of a host without a resident agent.
func NoAgent(host string) Line {
	return Line{Host: host, Problem: "The host has no resident agent.", NoAgent: true}
}

// notConnected is the problem of a host whose first attempt to connect takes long.
const notConnected = "The agent has not answered yet."

// link is the connection to one agent, which several inventory hosts may share.
type link struct {
	fleet       *fleet.Fleet
	target      fleet.Target
	hosts, keys []string // in the same order
	lines       *output
	retry       chan struct{}
}

// hold connects again and again until ctx ends.
func (l *link) hold(ctx context.Context) {
	var b backoff
	cancelReport := l.reportLater(Line{Problem: notConnected, Unreachable: true}) // the server still shows the last listener's status
	defer func() { cancelReport() }()
	for {
		var up time.Time
		mayLogIn := b.mayLogIn()
		err := l.fleet.Listen(ctx, l.target, mayLogIn, l.keys, func(h wire.Hint) {
			if up.IsZero() {
				up = time.Now()
				cancelReport()
			}
			select {
			case <-l.retry: // the link is up
			default:
			}
			l.lines.put(Line{Host: l.hosts[slices.Index(l.keys, h.Key)], Hint: &h})
		})
		if ctx.Err() != nil {
			return
		}
		problem, kind := classify(err)
		// The agent may be restarting, so a loss is reported later unless every route has failed.
		if kind == misbehaved || errors.Is(err, fleet.ErrCannotWatch) || mayLogIn && up.IsZero() || b.flaps(up) {
			cancelReport()
			l.report(problem)
		} else if !up.IsZero() {
			cancelReport = l.reportLater(problem)
		}
		retry := l.retry
		if kind == misbehaved {
			retry = nil
		}
		select {
		case <-time.After(b.next(kind, mayLogIn, up)):
		case <-retry:
			b.attempts, b.loginAt = 0, time.Time{}
		case <-ctx.Done():
			return
		}
	}
}

func (l *link) report(problem Line) {
	for _, host := range l.hosts {
		problem.Host = host
		l.lines.put(problem)
	}
}

// reportLossAfter bounds how long the hosts of a lost link count as watched. An attempt to
// reconnect can take much longer, as when the relay waits for the agent.
const reportLossAfter = 10 * time.Second

// reportLater reports problem after reportLossAfter. No report follows the return of cancel.
func (l *link) reportLater(problem Line) (cancel func()) {
	var once sync.Once
	timer := time.AfterFunc(reportLossAfter, func() { once.Do(func() { l.report(problem) }) })
	return func() {
		timer.Stop()
		once.Do(func() {}) // waits for a report in progress
	}
}

// failure says how soon another attempt is useful.
type failure int

const (
	temporary  failure = iota
	lasting            // a login would fail again, and may count towards a ban
	misbehaved         // the agent broke the protocol
)

const maxProblem = 400 // bytes of an error in a problem

func classify(err error) (problem Line, kind failure) {
	switch {
	case errors.Is(err, fleet.ErrFlood):
		return Line{Problem: "The agent sent too many hints and is ignored for a while."}, misbehaved
	case errors.Is(err, fleet.ErrInvalidHint):
		return Line{Problem: "The agent sent an invalid hint and is ignored for a while."}, misbehaved
	case errors.Is(err, fleet.ErrCannotWatch):
		return Line{Problem: "The agent is too old to watch for drift. Run `volant agent upgrade`."}, lasting
	case errors.Is(err, bootstrap.ErrNoAgent):
		return NoAgent(""), lasting
	}
	if e, ok := errors.AsType[*bootstrap.Error](err); ok && !slices.Contains([]bootstrap.Kind{bootstrap.KindResolve, bootstrap.KindConnect, bootstrap.KindTimeout, bootstrap.KindStart}, e.Kind) {
		kind = lasting
	}
	return Line{Problem: Problem("The agent is unreachable", err), Unreachable: true}, kind
}

// Problem returns a Line.Problem that consists of a summary and an error, whose text may come from a host.
func Problem(summary string, err error) string {
	text := wire.PrintableText(strings.Join(strings.Fields(err.Error()), " "), maxProblem)
	return summary + ": " + strings.TrimSuffix(text, ".") + "."
}

// backoff schedules the attempts of a link. Those without SSH are cheap, so logins have their own, slower schedule.
type backoff struct {
	attempts, logins, refusals, offenses int // since the link was last stable
	loginAt                              time.Time
}

const (
	stableAfter = 30 * time.Second
	// loginAfterLoss leaves time for an agent that is being replaced, restarted or removed.
	loginAfterLoss = 3 * time.Second
	flapsAfter     = 5 // attempts
)

func (b *backoff) mayLogIn() bool { return !time.Now().Before(b.loginAt) }

// flaps reports whether a link that came up at up is one of many that did not last.
func (b *backoff) flaps(up time.Time) bool {
	return b.attempts >= flapsAfter && time.Since(up) < stableAfter
}

// next notes an attempt and returns the pause before the next. up is when its link came up; zero if it did not.
func (b *backoff) next(kind failure, mayLogIn bool, up time.Time) time.Duration {
	if kind == misbehaved {
		return grow(&b.offenses, time.Minute, 2, 15*time.Minute)
	}
	switch {
	case !up.IsZero() && time.Since(up) >= stableAfter:
		*b = backoff{loginAt: time.Now().Add(loginAfterLoss)}
	case mayLogIn && kind == lasting: // at most three in the 10 minutes in which fail2ban allows four
		b.loginAt = time.Now().Add(grow(&b.refusals, 30*time.Second, 10, 15*time.Minute))
	case mayLogIn:
		b.loginAt = time.Now().Add(grow(&b.logins, loginAfterLoss, 1.5, 2*time.Minute))
	}
	return grow(&b.attempts, 500*time.Millisecond, 1.3, time.Minute)
}

// grow counts a pause in n and returns it, with up to a quarter added at random.
func grow(n *int, first time.Duration, factor float64, limit time.Duration) time.Duration {
	d := time.Duration(min(float64(first)*math.Pow(factor, float64(*n)), float64(limit)))
	*n++
	return d + rand.N(d/4)
}
