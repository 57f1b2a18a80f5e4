package managed

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"volant/controller/fleet"
	"volant/internal/masking"
	"volant/wire"
)

// Bounds of registering.
const (
	hostsAtOnce = 512
	hostTimeout = 20 * time.Second
	allTimeout  = 2 * time.Minute
)

// Reached notes that a task has reached its inventory host over link. root is called once for each link.
func (t *Tracker) Reached(name string, link fleet.Link, root func() *wire.Become) {
	t.mu.Lock()
	h := t.host(name)
	known := slices.ContainsFunc(h.logins, func(l login) bool { return l.link == link })
	t.mu.Unlock()
	if known { // the tasks of one host do not overlap
		return
	}
	l := login{link, root()}
	t.mu.Lock()
	defer t.mu.Unlock()
	h.logins = append(h.logins, l)
}

// Lost notes that a host is unreachable, so that Register does not wait for it.
func (t *Tracker) Lost(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.host(name).logins = nil
}

// Options say how Register registers.
type Options struct {
	Scope string // see wire.WatchKey
	// Complete reports whether the run has applied the whole job on a host.
	Complete func(host string) bool
	Masker   *masking.Masker // may be nil
	Log      *slog.Logger    // may be nil
}

// Register sends each reached host its set, after the last task has ended. A failure is only
// logged: the host keeps its earlier set, and the server shows a host that has none.
func (t *Tracker) Register(ctx context.Context, opt Options) {
	ctx, cancel := context.WithTimeout(ctx, allTimeout)
	defer cancel()
	var group errgroup.Group
	group.SetLimit(hostsAtOnce)
	for name, h := range t.hosts {
		partial := !opt.Complete(name)
		for _, l := range h.logins {
			if agent := l.link.Info(); agent.Features&wire.FeatureWatch == 0 || agent.Transient || ctx.Err() != nil {
				continue
			}
			group.Go(func() error {
				ctx, cancel := context.WithTimeout(ctx, hostTimeout)
				defer cancel()
				masker := opt.Masker.For(name)
				secret := func(text string) bool { return masker.Hide(text) != text }
				set := wire.WatchSet{Key: wire.WatchKey(opt.Scope, name), Resources: t.managed(h, secret), Partial: partial}
				if _, err := fleet.Register(ctx, l.link.Run, set); err != nil && opt.Log != nil {
					opt.Log.Debug("Cannot register watched resources", "host", name, "err", err)
				}
				return nil
			})
		}
	}
	_ = group.Wait() // no goroutine fails
}
