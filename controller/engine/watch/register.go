package watch

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"volant/controller/link/fleet"
	"volant/internal/masking"
	"volant/wire"
)

// Bounds of registering.
const (
	hostsAtOnce = 512
	hostTimeout = 30 * time.Second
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
	h := t.host(name)
	h.logins, h.lost = nil, true
}

// Options say how Register registers.
type Options struct {
	Scope string         // see wire.WatchKey
	Root  wire.RootWatch // RootNone removes the job's set from a root watcher that has it
	// Complete reports whether the resources of the run replace those that a host watches.
	Complete func(host string) bool
	Masker   *masking.Masker // may be nil
	Log      *slog.Logger    // may be nil
}

// Register sends each reached host its set, after the last task has ended. It returns a warning
// about root watchers. Other failures are only logged: the host keeps its earlier set, and the server
// shows a host that has none.
func (t *Tracker) Register(ctx context.Context, opt Options) (warning error) {
	ctx, cancel := context.WithTimeout(ctx, allTimeout)
	defer cancel()
	var mu sync.Mutex // guards failed
	failed := map[string]error{}
	var group errgroup.Group
	group.SetLimit(hostsAtOnce)
	for name, h := range t.hosts {
		partial := h.lost || !opt.Complete(name)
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
				switch root, err := l.register(ctx, set, opt.Root); {
				case err != nil && root:
					mu.Lock()
					defer mu.Unlock()
					failed[name] = err
				case err != nil && opt.Log != nil:
					opt.Log.Debug("Cannot register watched resources", "host", name, "err", err)
				}
				return nil
			})
		}
	}
	_ = group.Wait() // no goroutine fails
	if len(failed) == 0 {
		return nil
	}
	first := slices.Min(slices.Collect(maps.Keys(failed)))
	where := first
	if len(failed) > 1 {
		where = fmt.Sprintf("%s and %d more", first, len(failed)-1)
	}
	return fmt.Errorf("Cannot update the root watcher on %s: %w", where, failed[first]) //nolint:staticcheck // shown to users
}

// register sends a set. The become settings go along only if the root watcher is involved, which root reports.
func (l login) register(ctx context.Context, set wire.WatchSet, mode wire.RootWatch) (root bool, err error) {
	if mode == wire.RootNone {
		if hint, err := fleet.Register(ctx, l.link.Run, set); err != nil || !hint.Root {
			return false, err
		}
		mode = wire.RootRemove
	}
	set.Root = mode
	_, err = fleet.Register(ctx, func(ctx context.Context, r *fleet.Request) (*fleet.Answer, error) {
		r.Task.Become = l.root
		return l.link.Run(ctx, r)
	}, set)
	return true, err
}
