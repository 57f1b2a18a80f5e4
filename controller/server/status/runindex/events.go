package runindex

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/store"
)

// This file stores the events that happen between runs. Package reconcile takes some seconds to see
// one, so the others are stored in the transaction that makes them true.

// SetEvents replaces the events of some kinds on the hosts of a job. One that is stored already
// keeps its time, and another without a time happens now. basis has the results from which they
// were derived: a host that has had another run or event since is left alone.
func (h *History) SetEvents(ctx context.Context, job int64, kinds []model.ReasonKind, byHost map[string][]model.Event, basis map[string]store.HostResult, now time.Time) error {
	return h.changeFacts(ctx, job, basis, now, func(host string, f *status.Facts) {
		before := *f
		f.End(kinds...)
		for _, e := range byHost[host] {
			if stored, has := before.Event(e.Kind); has && isSameEvent(stored, e) {
				e = stored
			} else if e.At.IsZero() {
				e.At = now
			}
			f.Set(e)
		}
	})
}

// isSameEvent reports whether an event that was seen again, perhaps without a time, is a stored
// one.
func isSameEvent(stored, e model.Event) bool {
	if e.At.IsZero() || e.At.UnixMilli() == stored.At.UnixMilli() {
		e.At = stored.At
	}
	e.Visited = stored.Visited
	return encode(stored) == encode(e)
}

// changeFacts applies a change to the hosts of basis whose facts are still the same. It writes
// nothing unless that changes an event.
func (h *History) changeFacts(ctx context.Context, job int64, basis map[string]store.HostResult, now time.Time, change func(string, *status.Facts)) error {
	hosts := hostsChangedBy(basis, change)
	if len(hosts) == 0 {
		return nil
	}
	return h.writeHosts(ctx, store.HostScope{Hosts: hosts}, func(tx *store.Tx) error {
		return tx.ChangeFactsOf(ctx, job, hosts, now, func(host string, f *status.Facts) {
			if was := basis[host].Facts; f.Last.Run == was.Last.Run && reflect.DeepEqual(f.Events, was.Events) {
				change(host, f)
			}
		})
	})
}

func hostsChangedBy(results map[string]store.HostResult, change func(string, *status.Facts)) (hosts []string) {
	for host, r := range results {
		f := r.Facts
		change(host, &f)
		if len(f.Events)+len(r.Facts.Events) > 0 && !reflect.DeepEqual(f.Events, r.Facts.Events) {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// setAfterLast stores an event that any later run follows, whatever the clocks of the servers say.
func setAfterLast(f *status.Facts, e model.Event) {
	e.At, e.Run = f.Last.At, f.Last.Run
	f.Set(e)
}

// MarkUndoing notes on some hosts of PROJECT/JOB that an undo has started. Its results are indexed
// only when it has ended on all of them.
func MarkUndoing(ctx context.Context, tx *store.Tx, job string, hosts []string, now time.Time) error {
	id, err := tx.LockJob(ctx, job)
	if err != nil {
		return err
	}
	return tx.AddEvent(ctx, id, hosts, model.Event{Kind: model.ReasonUndoing}, now)
}

// MarkConfigured notes that the groups or variables of enrolled hosts have changed, in the jobs
// with volant.enrolled.
func MarkConfigured(ctx context.Context, tx *store.Tx, hosts []string, now time.Time) error {
	if len(hosts) == 0 {
		return nil
	}
	if err := tx.LockIndex(ctx); err != nil {
		return err
	}
	jobs, err := tx.ServerJobsWithInventory(ctx, datadir.Enrolled)
	if err != nil {
		return err
	}

	for job := range jobs {
		if err := tx.AddEvent(ctx, job, hosts, model.Event{Kind: model.ReasonConfigured}, now); err != nil {
			return err
		}
	}
	return nil
}

// MarkRestored notes a restore of the database at a time on all hosts of the server's jobs.
func MarkRestored(ctx context.Context, tx *store.Tx, at time.Time) error {
	if err := tx.LockIndex(ctx); err != nil {
		return err
	}
	jobs, err := tx.IndexedJobs(ctx, 0)
	if err != nil {
		return err
	}

	for id, j := range jobs {
		if !j.IsOfServer() {
			continue
		}
		results, err := tx.HostResults(ctx, id)
		if err != nil {
			return err
		}
		if err := tx.AddEvent(ctx, id, slices.Collect(maps.Keys(results)), model.Event{Kind: model.ReasonRestored, At: at}, at); err != nil {
			return err
		}
	}
	return nil
}

// RevertPlan notes that a plan will not be applied to some hosts, as after the rejection of its
// revision. Those on which it has found only pending changes are as they were before it.
func RevertPlan(ctx context.Context, tx *store.Tx, plan string, hosts []string, now time.Time) error {
	_, err := voidCheck(ctx, tx, plan, hosts, model.ReasonPlanAbandoned, now)
	return err
}

// DropPending notes that the pending changes from a check no longer apply to some hosts. It reports
// whether there were any.
func DropPending(ctx context.Context, tx *store.Tx, check string, hosts []string, now time.Time) (bool, error) {
	return voidCheck(ctx, tx, check, hosts, model.ReasonWithdrawn, now)
}

func voidCheck(ctx context.Context, tx *store.Tx, check string, hosts []string, kind model.ReasonKind, now time.Time) (found bool, _ error) {
	run, err := tx.RunOwner(ctx, check)
	if run == nil {
		return false, err
	}

	err = tx.ChangeFactsOf(ctx, run.JobID, hosts, now, func(_ string, f *status.Facts) {
		if f.Last.Run == check && f.Found() == model.HostPending {
			found = true
			setAfterLast(f, model.Event{Kind: kind})
		}
	})
	return found, err
}

// RebuildStatuses derives all statuses from the stored facts. That changes some only after an
// upgrade.
func (h *History) RebuildStatuses(ctx context.Context, now time.Time) error {
	jobs, err := h.db.IndexedJobs(ctx, 0)
	if err != nil {
		return err
	}

	for id, job := range jobs { // one at a time and only if needed, since other writers wait
		outdated, err := h.db.HasOutdatedStatuses(ctx, job)
		if outdated && err == nil {
			err = h.write(ctx, func(tx *store.Tx) error { return tx.RebuildStatuses(ctx, id, now) })
		}
		if err != nil {
			return fmt.Errorf("deriving the statuses of the hosts of %s: %w", job.Name, err)
		}
	}
	return nil
}
