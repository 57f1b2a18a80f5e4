package undo

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"time"

	"volant/hostagent/undo/space"
	"volant/internal/agenthome"
	"volant/internal/filelock"
)

const (
	// lockWithin bounds the wait for the lock of another user's store.
	lockWithin = 200 * time.Millisecond
	// closeWithin is how long a drop waits for runs that have just ended to close their logs.
	closeWithin = 2 * time.Second
)

// Job removes data from stores. It reads no entry and needs no key, so root can do it in the stores of other users.
// With neither Drop nor Release, the stores make room for Demand.
type Job struct {
	// Drop removes all runs, except those that are armed, belong to an open rollout or are in progress.
	Drop bool `json:"drop,omitempty"`
	// Release is a rollout that has ended. Its runs are then kept like any other.
	Release string       `json:"release,omitempty"`
	Demand  space.Demand `json:"demand,omitempty"`
}

// Report is what a Job did in one store.
type Report struct {
	agenthome.UndoStore
	Left space.Usage `json:"left"` // after making room
}

// Run does the job in this user's store at dir, and as root in all other stores of the host. Stores that do not exist have no report.
func (j Job) Run(dir string) []Report {
	places := []place{{dir, os.Geteuid()}}
	if os.Geteuid() == 0 {
		places = append(places, slices.DeleteFunc(localStores(), func(p place) bool { return p.dir == dir })...)
	}
	var reports []Report
	for _, p := range places {
		if r := j.apply(p); r.Dir != "" {
			reports = append(reports, r)
		}
	}
	return reports
}

func (j Job) apply(l place) (r Report) {
	d, err := openDirectory(l.dir, l.uid, false)
	if errors.Is(err, fs.ErrNotExist) {
		return r
	}
	r.Dir = l.dir
	if err == nil {
		defer d.close()
		err = j.applyLocked(d, &r)
	}
	for end := time.Now().Add(closeWithin); err == nil && r.InProgress > 0 && time.Now().Before(end); {
		time.Sleep(50 * time.Millisecond)
		err = j.applyLocked(d, &r)
	}
	if err != nil {
		r.Error = err.Error()
	}
	return r
}

func (j Job) applyLocked(d *directory, r *Report) error {
	unlock, err := d.lockAsAnyUser()
	if err != nil {
		return err
	}
	defer unlock()
	switch {
	case j.Drop:
		return d.drop(&r.UndoStore)
	case j.Release != "":
		return d.release(j.Release)
	}
	r.Left = d.giveWay(j.Demand)
	return nil
}

// lockAsAnyUser is lock, but does not let another user keep this process waiting.
func (d *directory) lockAsAnyUser() (unlock func(), err error) {
	if d.uid == os.Geteuid() {
		return d.lock(), nil
	}
	for end := time.Now().Add(lockWithin); filelock.TryLock(d) != nil; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			return nil, errors.New("the store is locked")
		}
	}
	return func() { _ = filelock.Unlock(d) }, nil
}

// drop adds what it removes to r, and replaces the counts of what stays.
func (d *directory) drop(r *agenthome.UndoStore) (err error) {
	r.Armed, r.Rollouts, r.InProgress, r.KeptBytes = 0, 0, 0, 0
	for _, run := range d.runs() {
		open, read := d.use(run)
		switch {
		case d.keptForGuard(run):
			r.Armed++
		case run.keptForRollout():
			r.Rollouts++
		case open || read || d.isOpen(run.name):
			r.InProgress++
		case d.expire(run):
			r.Dropped++
			r.FreedBytes += run.total()
			continue
		default:
			err = errors.New("some runs could not be removed")
		}
		r.KeptBytes += run.total()
	}
	d.pruneRequirements()
	return err
}

func (d *directory) release(rollout string) error {
	var errs []error
	for _, marker := range d.list(rolloutSuffix) {
		if name := marker.name + rolloutSuffix; d.markedBy(name) == rollout {
			errs = append(errs, d.remove(name))
		}
	}
	return errors.Join(errs...)
}
