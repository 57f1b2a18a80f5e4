package runindex

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/revision"
	"volant/controller/server/store"
)

const (
	// maxRevisionRequests bounds the requests of a job that are read, as after an upgrade.
	maxRevisionRequests = 5000
	// recentRequests of a job are read each time, because an undo or a late record may change their events.
	recentRequests = 50
)

// Revisions returns the revisions of a job that the caller may view.
func (h *History) Revisions(ctx context.Context, project, job string) (revision.History, error) {
	if !model.PermissionsFrom(ctx).May(model.RightView, project, job) {
		return revision.History{}, nil
	}
	history, _, err := readRevisions(model.Unrestricted(ctx), h.db.Reader, project, job) // all that is read belongs to the job
	return history, err
}

// StoreRevisions stores the revisions of all jobs, so that they outlast the requests and the runs.
func (h *History) StoreRevisions(ctx context.Context, _ time.Time) error {
	jobs, failures := h.db.RequestedJobs(ctx)
	for _, name := range jobs {
		project, job, _ := strings.Cut(name, "/")
		_, changed, err := readRevisions(ctx, h.db.Reader, project, job)
		if changed != nil && err == nil {
			err = h.db.Update(ctx, func(tx *store.Tx) error { return tx.SaveRevisionJournal(ctx, project, job, *changed) })
		}
		failures = errors.Join(failures, err)
	}
	return failures
}

// readRevisions continues the stored journal of a job with its recent requests. changed is nil if
// there is nothing new to store.
func readRevisions(ctx context.Context, db store.Reader, project, job string) (_ revision.History, changed *revision.Journal, _ error) {
	name := project + "/" + job
	stored, storedErr := db.RevisionJournal(ctx, project, job)
	open, openErr := db.OpenRequestsOfJob(ctx, project, job) // first, because they may start meanwhile
	requests, requestsErr := db.AppliedRequests(ctx, project, job, stored.Final, maxRevisionRequests)
	reversals, reversalsErr := db.JobReversals(ctx, name)
	former, formerErr := db.FormerHosts(ctx, name)
	r := newRevisionReader(db, requests, reversals)
	events, err := r.events(ctx, requests, stored.Events)
	if err := errors.Join(storedErr, openErr, requestsErr, reversalsErr, formerErr, err); err != nil {
		return revision.History{}, nil, err
	}
	final := stored.Final
	if len(requests) > recentRequests {
		final = math.MaxInt64
		for _, q := range slices.Concat(requests[:recentRequests], open) {
			final = min(final, q.ID)
			if q.Options.Parent != nil {
				final = min(final, q.Options.Parent.Pipeline)
			}
		}
	}
	for i, e := range events {
		events[i].Remove(func(host string) bool { return former[host] || r.undone(e.Run, host) })
	}
	history := revision.Derive(events)
	if final != stored.Final || !slices.EqualFunc(history.Events, stored.Events, sameEvent) {
		changed = &revision.Journal{Final: final, Events: history.Events}
	}
	return history, changed, nil
}

func sameEvent(a, b revision.Event) bool {
	return a.Request == b.Request && a.Verdict == b.Verdict && a.Rollout == b.Rollout && slices.Equal(a.Applied, b.Applied) && slices.Equal(a.Incomplete, b.Incomplete)
}

// revisionReader turns the requests of a job into events, the latest first.
type revisionReader struct {
	db       store.Reader
	sets     map[int64]map[int]string     // names of hosts, by set and place
	reversed map[string]map[string]string // results of undos, by run and host
	// settled has the hosts that a later event has, and settledSets the sets that have only such hosts.
	settled     map[string]bool
	settledSets map[int64]bool
	hasStages   map[int64]bool // by pipeline
	// repeats has the runs that repeated the revision of an earlier run before that was undone, with the earlier runs.
	repeats map[string][]string
}

func newRevisionReader(db store.Reader, requests []*model.Request, reversals []model.Reversal) *revisionReader {
	r := &revisionReader{
		db: db, sets: map[int64]map[int]string{}, reversed: map[string]map[string]string{},
		settled: map[string]bool{}, settledSets: map[int64]bool{}, hasStages: map[int64]bool{}, repeats: map[string][]string{},
	}
	revisionOf := map[string]string{} // by run
	for _, q := range requests {
		if len(reversals) > 0 {
			revisionOf[q.Run] = revision.ID(q.RunSpec)
			if q.Options.Plan != nil { // it has reached the hosts that needed no change
				revisionOf[q.Options.Plan.Run] = revisionOf[q.Run]
			}
		}
		if q.Options.Parent != nil && !q.Started.IsZero() { // one whose hosts were all held has passed no gate
			r.hasStages[q.Options.Parent.Pipeline] = true
		}
	}
	for _, v := range reversals {
		if r.reversed[v.Target] == nil {
			r.reversed[v.Target] = map[string]string{}
		}
		for _, host := range v.Hosts {
			r.reversed[v.Target][host] = v.State
		}
		for run, id := range revisionOf {
			if v.Target < run && run < v.Run && id == revisionOf[v.Target] {
				r.repeats[run] = append(r.repeats[run], v.Target)
			}
		}
	}
	return r
}

// undone reports whether a run was fully reversed on a host.
func (r *revisionReader) undone(run, host string) bool {
	state := r.reversed[run][host]
	return state == string(record.HostUndone) || state == string(record.LockoutReverted) ||
		slices.ContainsFunc(r.repeats[run], func(earlier string) bool { return r.reversed[earlier][host] == string(record.HostUndone) })
}

// events returns the events of requests and the stored ones that they do not replace, the earliest first.
func (r *revisionReader) events(ctx context.Context, requests []*model.Request, stored []revision.Event) ([]revision.Event, error) {
	byRequest := map[int64]revision.Event{}
	for _, e := range stored {
		byRequest[e.Request] = e
	}
	// A request that waited for approval or a window may start after a later one.
	for _, q := range slices.SortedStableFunc(slices.Values(requests), func(a, b *model.Request) int { return b.Started.Compare(a.Started) }) {
		if !q.Options.RunsJob() || q.PipelineKind() == model.PipelineSteps { // each step is a request of its own job
			continue
		}
		e, err := r.event(ctx, q)
		if err != nil {
			return nil, err
		}
		if e.Run != "" || byRequest[q.ID].Run == "" || q.Pipeline != "" && e.Verdict != revision.Released { // otherwise its run was deleted
			byRequest[q.ID] = e
		}
	}
	events := slices.SortedFunc(maps.Values(byRequest), func(a, b revision.Event) int {
		return cmp.Or(a.Started.Compare(b.Started), cmp.Compare(a.Request, b.Request))
	})
	rejected := map[string]bool{} // by run
	for i, e := range events {
		rejected[e.Run] = e.Verdict == revision.Rejected
		if slices.ContainsFunc(r.repeats[e.Run], func(earlier string) bool { return rejected[earlier] }) { // the undo came last
			events[i].Verdict = ""
		}
	}
	return events, nil
}

func (r *revisionReader) event(ctx context.Context, q *model.Request) (revision.Event, error) {
	e, o := revision.Event{Request: q.ID, Requested: q.Requested, Started: q.Started, Revision: revision.ID(q.RunSpec), Content: q.Content}, q.Options
	isStage := o.Parent != nil && (o.Parent.Kind == model.StageWave || o.Parent.Kind == model.StageSlice)
	e.Repeats = o.Repeats()
	whole := !o.Partial() && !e.Repeats && !isStage
	finished := q.State == model.RequestFinished && q.Error == ""
	planOnly := o.Plan != nil && (q.Pipeline != "" || q.Run == o.Plan.Run) // it has no run of its own
	if q.Pipeline != "" && !finished {
		p, err := r.db.Pipeline(ctx, q.ID)
		if p != nil && (revision.FailedGate(p) || whole && revision.Rejects(p)) {
			e.Verdict, e.Gate = revision.Rejected, revision.FailedGate(p)
		}
		return e, err
	}
	if whole && finished && (q.Pipeline != "" || planOnly) {
		e.Verdict, e.Empty = revision.Released, (planOnly || q.Converges()) && !r.hasStages[q.ID]
	}
	id := q.Run
	if planOnly && finished {
		id = o.Plan.Run
	}
	run, err := r.db.RunOutcomes(ctx, id)
	if run == nil {
		return e, err
	}
	e.Run = id
	if whole && !planOnly {
		e.Verdict, e.Empty = r.verdict(run, q.Rules, finished), run.Outcomes == ""
	}
	err = r.addHosts(ctx, &e, run, planOnly)
	if err != nil || !isStage || o.Parent.Kind != model.StageWave {
		return e, err
	}
	state, err := r.db.PipelineState(ctx, o.Parent.Pipeline)
	if state != model.PipelineSucceeded {
		e.Rollout = o.Parent.Pipeline
	}
	return e, err
}

// verdict returns what a run on all hosts of its job says about its revision.
func (r *revisionReader) verdict(run *store.IndexedRun, rules model.Rules, finished bool) revision.Status {
	counts, all := map[byte]int{}, 0
	for _, outcome := range run.Outcomes.All {
		counts[outcome]++
		all++
	}
	bad := counts[record.Failed] + counts[record.Unreachable] - run.Offline
	tolerated := bad <= rules.StopAboveHosts || 100*float64(bad) <= rules.StopAbovePercent*float64(all-run.Offline)
	partlyFailed := run.State == record.StateSomeFailed || run.State == record.StateSomeUnreachable
	switch undone := len(r.reversed[run.ID]); {
	case undone > 0 && undone >= counts[record.Changed]:
		return revision.Rejected
	case finished && (run.State == record.StateOK || run.State == record.StateChanged || partlyFailed && bad+run.Offline > 0 && tolerated):
		return revision.Released
	}
	return ""
}

// addHosts adds the hosts on which a run is the latest one. A plan counts for those that need no change.
func (r *revisionReader) addHosts(ctx context.Context, e *revision.Event, run *store.IndexedRun, isPlan bool) (err error) {
	if r.settledSets[run.HostSet] {
		return nil
	}
	if r.sets[run.HostSet] == nil {
		r.sets[run.HostSet], err = r.db.HostSetNames(ctx, run.HostSet)
	}
	complete := slices.Contains([]record.State{record.StateOK, record.StateChanged, record.StateSomeFailed, record.StateSomeUnreachable}, run.State)
	r.settledSets[run.HostSet] = true
	for place, outcome := range run.Outcomes.All {
		host := r.sets[run.HostSet][place]
		switch {
		case r.settled[host]:
			continue
		case r.undone(run.ID, host) || outcome == record.Unreachable || isPlan && outcome != record.OK:
			r.settledSets[run.HostSet] = false
			continue
		case outcome == record.Failed || r.reversed[run.ID][host] != "" || !complete && !isPlan:
			e.Incomplete = append(e.Incomplete, host)
		default:
			e.Applied = append(e.Applied, host)
		}
		r.settled[host] = true
	}
	return err
}
