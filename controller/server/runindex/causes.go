package runindex

import (
	"cmp"
	"context"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/store"
)

// The texts of the causes that the index sets itself. Package reconcile keeps or ends them.
const (
	CauseRebuilt      = "The host was rebuilt"
	CauseOtherMachine = "Another job has found that the host may be another machine"
	CauseRejected     = "The host runs a rejected revision"
	CauseUndoing      = "An undo is in progress on the host"
	CauseConfigured   = "The groups or variables of the host have changed, and have not been compared yet"
)

// CauseRestored is the cause of a host whose revision nothing has verified since a restore.
const CauseRestored = "The server was restored from a backup, so the host may have another revision"

// CauseOfHandler ends the cause of changes that only handlers read. It is no evidence that a run
// succeeds, so a user must confirm that the host has them.
const CauseOfHandler = ", and a handler or task that reads it has not succeeded since. Apply it by hand, acknowledge this finding, and run the job"

// CauseLeftovers starts the cause of a host on which a rollback has left changes.
const CauseLeftovers = "The host may keep changes of a rejected revision"

// Cause is something that has happened since the last run of a job on a host, such as a changed
// secret. It is shown as a finding until the next run there; see keepCauses.
type Cause struct {
	Text string
	// Status replaces In sync. Other statuses stay.
	Status model.HostStatus
	// besideChanges says that the run has found Status too, so that it outlasts the cause.
	besideChanges bool
}

// causeUpdate is the new cause and status of some results.
type causeUpdate struct {
	text   string
	status model.HostStatus
	caused bool
}

// updateOf returns what a result becomes with a cause, which may be zero.
func updateOf(r store.HostResult, cause Cause) (_ causeUpdate, differs bool) {
	u := causeUpdate{text: cause.Text, status: r.Found()}
	if u.status == model.HostInSync {
		u.status = cmp.Or(cause.Status, u.status)
		u.caused = u.status != model.HostInSync
	}
	return u, u != causeUpdate{r.Cause, r.Status, r.Caused}
}

// SetCauses gives the hosts of a job their causes, and removes all others. results are those from
// which the causes were derived: a host that has had another run since is left alone.
func (h *History) SetCauses(ctx context.Context, job int64, results map[string]store.HostResult, causes map[string]Cause, now time.Time) error {
	var hosts []string
	for host, r := range results {
		if _, differs := updateOf(r, causes[host]); differs {
			hosts = append(hosts, host)
		}
	}
	if len(hosts) == 0 {
		return nil
	}

	return h.write(ctx, func(tx *store.Tx) error {
		current, err := tx.HostResults(ctx, job)
		if err != nil {
			return err
		}

		unchanged := map[string]store.HostResult{}
		for _, host := range hosts {
			r, was := current[host], results[host]
			if r.Run == was.Run && r.Status == was.Status && r.Cause == was.Cause {
				unchanged[host] = r
			}
		}
		return saveCauses(ctx, tx, job, unchanged, causes, now)
	})
}

// saveCauses gives current results of a job their causes.
func saveCauses(ctx context.Context, tx *store.Tx, job int64, results map[string]store.HostResult, causes map[string]Cause, now time.Time) error {
	updates := map[causeUpdate][]int64{}
	byRun := map[string]transitions{}
	for host, r := range results {
		u, _ := updateOf(r, causes[host])
		updates[u] = append(updates[u], r.Host)
		if u.status == r.Status {
			continue
		}
		if byRun[r.Run] == nil {
			byRun[r.Run] = transitions{}
		}
		byRun[r.Run].add(r.Host, r.Status, u.status)
	}

	for u, ids := range updates {
		if err := tx.SetCause(ctx, job, ids, u.text, u.status, u.caused, now); err != nil {
			return err
		}
	}
	for run, changes := range byRun {
		at := &store.IndexedRun{Run: model.Run{ID: run, Started: now, Finished: now}, JobID: job}
		if err := tx.AddStatusChanges(ctx, changes.rows(at, nil)); err != nil {
			return err
		}
	}
	return nil
}

// showsCause reports whether a cause explains a status, so that it is listed among the findings.
func showsCause(r *store.HostJob) bool {
	return r.Caused || r.Status == model.HostPending || r.Status == model.HostNew || r.Status == model.HostUnknown
}

// keepCauses leaves hosts pending after a run that may not have ended the cause, such as a check
// that skips the command that reads a changed secret. Package reconcile then decides.
func (x *indexer) keepCauses(ctx context.Context) error {
	var cleared, stillPending []string
	for host, r := range x.results {
		before := x.before[r.Host].Status
		if r.Status == model.HostInSync && (before == model.HostPending || before == model.HostUnreachable) {
			cleared = append(cleared, host)
		}
		if r.Status == model.HostPending && before == model.HostPending && x.run.Check {
			stillPending = append(stillPending, host)
		}
	}
	if _, job := x.serverJob(); job == "" || len(cleared)+len(stillPending) == 0 {
		return nil
	}

	confirmed, err := confirmedHosts(ctx, x.tx.Reader, x.run.Job, x.run.Started)
	if err != nil {
		return err
	}

	// Such a run may have got a kept secret, or its inputs may have changed again since its start.
	q, err := x.tx.Request(ctx, x.run.Request)
	if err != nil {
		return err
	}
	followsInputs := q != nil && q.Options.Converge != nil && q.Options.Converge.Inputs
	mayBeOutdated := !x.run.Check && (followsInputs || (q != nil && q.UsesKeptSecrets()))

	before, err := x.tx.HostResults(ctx, x.run.JobID)
	x.keepLeftovers(stillPending, before)
	for _, host := range cleared {
		was := before[host]
		if was.Run != x.run.ID {
			_, was.Cause = SplitUnverified(was.Cause)
		}
		if was.Cause == "" || was.Cause == CauseRejected { // keepGateFailures has decided the latter
			continue
		}

		appliesNothing := was.Caused && (x.run.Check || was.Run == x.run.ID)
		awaitsHandler := strings.HasSuffix(was.Cause, CauseOfHandler) && !confirmed[host]
		outlastsRuns := awaitsHandler || strings.HasPrefix(was.Cause, CauseLeftovers)
		if appliesNothing || outlastsRuns || mayBeOutdated {
			cause := Cause{Text: was.Cause, Status: model.HostPending}
			x.results[host].Status = cause.Status
			x.causes[cause] = append(x.causes[cause], was.Host)
		}
	}
	return err
}

// keepLeftovers keeps CauseLeftovers on hosts where a check has found pending changes.
func (x *indexer) keepLeftovers(hosts []string, before map[string]store.HostResult) {
	hasCause := map[int64]bool{}
	for _, ids := range x.causes {
		for _, id := range ids {
			hasCause[id] = true
		}
	}

	for _, host := range hosts {
		was := before[host]
		if strings.HasPrefix(was.Cause, CauseLeftovers) && !hasCause[was.Host] {
			cause := Cause{Text: was.Cause, Status: model.HostPending, besideChanges: true}
			x.causes[cause] = append(x.causes[cause], was.Host)
			if was.Caused {
				x.hadOnlyLeftovers = append(x.hadOnlyLeftovers, was.Host)
			}
		}
	}
}
