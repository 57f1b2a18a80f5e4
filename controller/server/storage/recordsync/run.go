package recordsync

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/storage/store"
	"volant/internal/panics"
)

const (
	// renewals is how often a lease is renewed within its time.
	renewals = 8
	// minInterval lets changes collect between two turns of a loop.
	minInterval = 50 * time.Millisecond
)

// Run does the archive's background work until ctx ends. index is called for records that
// their own server does not index: those that were received or abandoned.
func (a *Archive) Run(ctx context.Context, log *slog.Logger, index func(ctx context.Context, id string) error) {
	var all sync.WaitGroup
	start := func(name string, every time.Duration, woken <-chan struct{}, do func(context.Context) error) {
		all.Go(func() { a.repeat(ctx, log.With("step", name), every, woken, do) }) // ends with ctx
	}
	changed, stopChanged := a.db.Listen(topicChanged)
	defer stopChanged()
	due, stopDue := a.db.Listen(topicDue)
	defer stopDue()
	gone, stopGone := a.db.Listen(topicRemoved)
	defer stopGone()
	tick := a.Lease / renewals
	start("upload", tick, a.grown, a.uploadTracked)
	start("renew leases", tick, nil, a.renew)
	start("poll", tick, nil, a.poller())
	start("download", time.Hour, changed, a.followOthers)
	start("index", time.Hour, due, func(ctx context.Context) error { return a.indexDue(ctx, index) })
	start("remove", time.Hour, gone, a.removeFiles)
	start("trim the cache", a.Lease, nil, func(context.Context) error { return a.Trim() })
	all.Wait()
}

// repeat calls do at an interval and when woken. It logs an error once a minute at most, and
// none during an outage, which the server logs itself.
func (a *Archive) repeat(ctx context.Context, log *slog.Logger, every time.Duration, woken <-chan struct{}, do func(context.Context) error) {
	var logged time.Time
	for {
		err := panics.Catch(func() error { return do(ctx) })
		if _, down := a.db.Down(); err != nil && !down && ctx.Err() == nil && time.Since(logged) > time.Minute {
			logged = time.Now()
			log.Warn("Sharing records with other servers failed", "error", err)
		}
		time.Sleep(minInterval)
		select {
		case <-woken:
		case <-time.After(every - minInterval):
		case <-ctx.Done():
			return
		}
	}
}

// uploadTracked uploads the tracked records that have grown, and stops tracking those that ended.
func (a *Archive) uploadTracked(ctx context.Context) (failed error) {
	a.mu.Lock()
	tracked := maps.Clone(a.tracked)
	for id := range tracked {
		a.tracked[id] = false
	}
	a.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(tracked)) {
		if !tracked[id] {
			continue
		}
		unlock := a.lock(id)
		e, current, err := a.upload(ctx, id)
		unlock()
		a.mu.Lock()
		switch {
		case err != nil && !errors.Is(err, ErrUnusable):
			a.tracked[id], failed = true, err
		case (!current || e.State != store.RecordOpen) && !a.tracked[id]:
			delete(a.tracked, id)
		}
		a.mu.Unlock()
	}
	return failed
}

// renew renews the leases of all tracked records. One that is not open in the database, or no longer written,
// is uploaded again, which corrects its state.
func (a *Archive) renew(ctx context.Context) error {
	a.mu.Lock()
	ids := slices.Collect(maps.Keys(a.tracked))
	a.mu.Unlock()
	if len(ids) == 0 {
		return nil
	}
	renewed, err := a.db.RenewRecords(ctx, ids, a.Lease)
	for _, id := range ids {
		if !slices.Contains(renewed, id) || !record.Going(a.own.Path(id)) {
			a.Track(id)
		}
	}
	return err
}

// poller returns a function that wakes the loops which have work, in case a notification was lost.
// It also marks records as abandoned when their lease has ended. No server could renew a lease
// while the database was stalled or down, so they get time for that.
func (a *Archive) poller() func(context.Context) error {
	var last, graceEnd time.Time
	failed := false
	return func(ctx context.Context) error {
		work, err := a.db.RecordWork(ctx)
		now := work.Now
		switch {
		case err != nil:
			failed = true
			return err
		case failed: // they have to reconnect first
			failed, graceEnd = false, now.Add(a.Lease*5/2)
		case now.Sub(last) > a.Lease/2 && graceEnd.Before(now.Add(a.Lease)):
			graceEnd = now.Add(a.Lease)
		}
		last = now
		if work.Open || a.followsAny() {
			a.db.NotifyHere(topicChanged)
		}
		if work.Due {
			a.db.NotifyHere(topicDue)
		}
		if !work.Open || now.Before(graceEnd) {
			return nil
		}
		ids, err := a.db.AbandonRecords(ctx, now)
		if len(ids) > 0 {
			a.db.Notify(topicChanged)
			a.db.Notify(topicDue)
		}
		return err
	}
}

// followsAny reports whether a copy is of a run that was in progress at its last download.
func (a *Archive) followsAny() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, c := range a.copies {
		if c.held != nil {
			return true
		}
	}
	return false
}

// followOthers updates the copies of runs that go on elsewhere, or did so until now.
func (a *Archive) followOthers(ctx context.Context) (failed error) {
	running, err := a.db.OpenRecords(ctx)
	if err != nil {
		return err
	}
	outdated := map[string]bool{}
	a.mu.Lock()
	for id, c := range a.copies {
		if c.held != nil {
			outdated[id] = true
		}
	}
	for _, e := range running {
		_, own := a.tracked[e.ID]
		c := a.copies[e.ID]
		outdated[e.ID] = !own && (c == nil || c.held == nil || c.size != e.Size)
	}
	a.mu.Unlock()
	for id, is := range outdated {
		if !is {
			continue
		}
		if _, err := a.Locate(ctx, id); err != nil && !errors.Is(err, fs.ErrNotExist) {
			failed = err
		}
	}
	return failed
}
