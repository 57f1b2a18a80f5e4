package runindex

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"volant/controller/server/status/inputs"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
	"volant/wire"
)

// predatesInputs reports whether the records of a release say nothing about inputs.
func predatesInputs(release string) bool {
	const afterLastSuchRelease = "0.4.999"
	return wire.NewerRelease(afterLastSuchRelease, release)
}

// hasInputs reports whether a run has ended that a server started for the hosts of its job.
func (x *indexer) hasInputs() bool {
	_, job := x.serverJob()
	r := x.report
	if job == "" || x.run.JobID == 0 || r.End == nil || r.Hosts == nil {
		return false
	}
	return !x.run.Undo && !r.Variant.OtherHosts()
}

// saveInputs stores what a run has read.
func (x *indexer) saveInputs(ctx context.Context) error {
	r := x.report
	unreported := r.Reads == nil && predatesInputs(r.Release)
	if !x.hasInputs() || unreported {
		return nil
	}

	// When a run is indexed again, the causes that it has confirmed are gone.
	stored, err := encodedInputsOf(ctx, x.tx.Reader, x.run.ID)
	if err != nil {
		return err
	}
	if stored != "" {
		return x.tx.SaveRunInputSet(ctx, x.run, stored)
	}

	earlier, err := x.earlierInputs(ctx)
	if err != nil {
		return err
	}
	if len(earlier) > 0 {
		return x.tx.SaveRunInputSet(ctx, x.run, inputs.EncodeAfter(r, earlier))
	}
	return x.tx.SaveRunInputSet(ctx, x.run, inputs.Encode(r))
}

// earlierInputs returns the last real run of each host of this run. Of the checks, only a plan
// needs that, since it gives the hosts without changes their revision.
func (x *indexer) earlierInputs(ctx context.Context) (map[string]inputs.Earlier, error) {
	q := x.request
	if isPlan := q != nil && q.Options.MakesPlan(); x.run.Check && !isPlan {
		return nil, nil
	}

	var history revision.History
	if x.run.Check { // an earlier plan without changes may have confirmed inputs
		var err error
		if history, err = x.history(ctx); err != nil {
			return nil, err
		}
	}

	var hosts []string
	for _, recap := range x.recaps {
		hosts = append(hosts, recap.Host)
	}
	lastRuns, runsErr := x.lastRunsAmong(ctx, hosts, nil, false, nil)
	rebuilt, rebuiltErr := x.tx.RebuiltHostsAmong(ctx, x.run.Job, x.among())
	confirmed, err := confirmedHosts(ctx, x.tx.Reader, x.run.Job, x.run.Started, x.among())
	if err := errors.Join(runsErr, rebuiltErr, err); err != nil {
		return nil, err
	}

	byRun := map[string]*inputs.Snapshot{}
	byHost := map[string]inputs.Earlier{}
	for _, host := range hosts {
		last := lastRuns[x.hosts[host]]
		if last == nil || last.Started.Before(rebuilt[host]) {
			continue
		}
		run := last.ID
		if applied := history.Hosts[host].Run; run < applied && applied < x.run.ID {
			run = applied
		}
		if _, known := byRun[run]; !known {
			if byRun[run], err = inputsOf(ctx, x.tx.Reader, run); err != nil {
				return nil, err
			}
		}
		byHost[host] = inputs.Earlier{Run: byRun[run], Confirmed: confirmed[host]}
		if v := x.visits[host]; v != nil && confirmed[host] {
			v.Confirmed = true
		}
	}
	return byHost, nil
}

// inputsOf returns the inputs of a run, or nil if they are unknown.
func inputsOf(ctx context.Context, db store.Reader, run string) (*inputs.Snapshot, error) {
	text, err := encodedInputsOf(ctx, db, run)
	if text == "" {
		return nil, err
	}
	return inputs.Decode(text)
}

func encodedInputsOf(ctx context.Context, db store.Reader, run string) (string, error) {
	sets, err := db.RunInputSets(ctx, []string{run})
	if len(sets) == 0 {
		return "", err
	}
	return db.InputSet(ctx, sets[run].Digest)
}

// changesSince returns the inputs that differ between an earlier run and this one, or nil if those
// are unknown.
func (x *indexer) changesSince(ctx context.Context, run string) (*inputs.Comparison, error) {
	if x.report.Reads == nil || x.report.Hosts == nil {
		return nil, nil
	}

	was, err := inputsOf(ctx, x.tx.Reader, run)
	if was == nil {
		return nil, err
	}
	if x.present == nil {
		x.present = new(inputs.StateOf(x.report))
	}
	return was.Compare(*x.present), nil
}

// Snapshot returns the inputs that are stored under a digest, or nil.
func (h *History) Snapshot(ctx context.Context, digest string) (*inputs.Snapshot, error) {
	text, err := h.db.InputSet(ctx, digest)
	if text == "" {
		return nil, err
	}
	return inputs.Decode(text)
}

// keepReplacedInputs is how long inputs stay after later runs have replaced them, for an undo of
// those.
const keepReplacedInputs = 30 * 24 * time.Hour

// ForgetInputs deletes the old inputs that no host has.
func (h *History) ForgetInputs(ctx context.Context, now time.Time) error {
	jobs, failures := h.db.IndexedJobs(ctx, 0)
	for _, job := range jobs {
		failures = errors.Join(failures, h.forgetInputsOf(ctx, job, now))
	}
	return errors.Join(failures, h.db.UpdateIndex(ctx, func(tx *store.Tx) error { return tx.DeleteUnusedInputSets(ctx) }))
}

func (h *History) forgetInputsOf(ctx context.Context, job store.IndexedJob, now time.Time) error {
	runs, err := h.db.ReplacedRunInputs(ctx, job.ID, now.Add(-keepReplacedInputs))
	if len(runs) == 0 {
		return err
	}

	project, name, _ := strings.Cut(job.Name, "/")
	history, err := h.Revisions(ctx, project, name)
	if err != nil {
		return err
	}
	applied := map[string]bool{}
	for _, a := range history.Hosts {
		applied[a.Run] = true
	}
	for _, fullRuns := range history.FullRuns {
		for _, run := range fullRuns {
			applied[run] = true
		}
	}

	runs = slices.DeleteFunc(runs, func(run string) bool { return applied[run] })
	for batch := range slices.Chunk(runs, 1000) {
		if err := h.db.UpdateIndex(ctx, func(tx *store.Tx) error { return tx.DeleteRunInputs(ctx, batch) }); err != nil {
			return err
		}
	}
	return nil
}
