package runindex

import (
	"context"
	"slices"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// BackfillStatusChanges derives the status changes of runs that an earlier release indexed. It reads
// no records. Where the index cannot tell drift from pending changes, the status is unknown.
func (h *History) BackfillStatusChanges(ctx context.Context, now time.Time) error {
	runs, pending, err := h.db.RunsToBackfill(ctx, now.Add(-keepStatusChanges))
	if !pending || err != nil {
		return err
	}
	current, err := h.db.HostJobs(ctx, store.HostJobQuery{OutOfSync: true})
	if err != nil {
		return err
	}
	b := &backfill{jobs: map[int64]map[int64]*pastResult{}, unreachable: map[int64]map[model.Owner]bool{}}
	for i, r := range current {
		b.result(r.Job, r.Host).current = &current[i]
	}
	var changes []store.StatusChange
	sets := map[int64][]int64{}
	for i := range runs {
		run := &runs[i]
		if sets[run.HostSet] == nil {
			if sets[run.HostSet], err = h.db.HostSetMembers(ctx, run.HostSet); err != nil {
				return err
			}
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		changes = append(changes, b.apply(run, sets[run.HostSet])...)
	}
	return h.write(ctx, func(tx *store.Tx) error { return tx.FinishBackfill(ctx, changes) })
}

// backfill follows the results of jobs on hosts from run to run.
type backfill struct {
	jobs        map[int64]map[int64]*pastResult // by job and host
	unreachable map[int64]map[model.Owner]bool  // the owners that a host has answered since a job could not reach it
}

type pastResult struct {
	status         model.HostStatus
	last, baseline *store.IndexedRun
	current        *store.HostJob // nil if the host is in sync today
	answered       bool           // since the last run, which could not reach the host
}

func (b *backfill) result(job, host int64) *pastResult {
	if b.jobs[job] == nil {
		b.jobs[job] = map[int64]*pastResult{}
	}
	r := b.jobs[job][host]
	if r == nil {
		r = &pastResult{}
		b.jobs[job][host] = r
	}
	return r
}

// apply returns the changes that a run made.
func (b *backfill) apply(run *store.IndexedRun, hosts []int64) []store.StatusChange {
	t := transitions{}
	var answered []int
	for place, outcome := range run.Outcomes.All {
		if place >= len(hosts) {
			break
		}
		host := hosts[place]
		if outcome != record.Unreachable && b.answer(host, run.Owner) {
			answered = append(answered, int(host))
		}
		if run.JobID == 0 {
			continue
		}
		r := b.result(run.JobID, host)
		if r.last != nil && r.last.ID > run.ID {
			continue
		}
		status := r.statusAfter(run, outcome)
		if status != r.status || status == model.HostUnreachable && r.answered {
			t.add(host, r.status, status)
		}
		r.status, r.last, r.answered = status, run, false
		switch status {
		case model.HostInSync:
			r.baseline = run
		case model.HostUnreachable:
			b.unreachable[host] = map[model.Owner]bool{}
		default:
		}
	}
	if run.Limit == "" && !run.State.Bad() && len(b.jobs[run.JobID]) > len(hosts) {
		for host, r := range b.jobs[run.JobID] {
			if r.status != "" && r.last.ID < run.ID && r.last.Inventory == run.Inventory {
				t.add(host, r.status, "")
				r.status = ""
			}
		}
	}
	return t.rows(run, answered)
}

// answer reports whether a host answers an owner for the first time since a job could not reach it.
func (b *backfill) answer(host int64, owner model.Owner) bool {
	owners := b.unreachable[host]
	if owners == nil || owners[owner] {
		return false
	}
	owners[owner] = true
	for _, results := range b.jobs {
		if r := results[host]; r != nil {
			r.answered = true
		}
	}
	return true
}

func (r *pastResult) statusAfter(run *store.IndexedRun, outcome byte) model.HostStatus {
	inputs := func(run *store.IndexedRun) []string {
		return []string{run.Inventory, run.Commit, run.Variables, run.Files, run.HostVariables}
	}
	switch {
	case outcome == record.Unreachable:
		return model.HostUnreachable
	case outcome == record.Failed && !run.Check:
		return model.HostFailed
	case outcome == record.OK || !run.Check:
		return model.HostInSync
	case r.current != nil && !run.Started.Before(r.current.Since) && (r.current.Status.Differs() || r.current.Status == model.HostUnknown):
		return r.current.Status
	case outcome == record.Changed && (r.status == model.HostDrifted || r.baseline != nil && slices.Equal(inputs(r.baseline), inputs(run))):
		return model.HostDrifted
	}
	return model.HostUnknown
}
