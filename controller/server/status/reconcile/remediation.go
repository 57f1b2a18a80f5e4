package reconcile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status/budget"
	"volant/controller/server/status/remediation"
	"volant/controller/server/status/revision"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/memo"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/queue"
	"volant/controller/server/work/requests"
	"volant/controller/server/work/runspec"
)

// Service is safe for concurrent use.
type Service struct {
	*core.Env
	Requests *requests.Service
	compared map[int64]bool     // the checks that need no further comparison; only Pass uses it
	examined map[int64]examined // by check; only Pass uses it
	surveys  surveys
	secrets  secretReadings
	returns  returnProbes
	// Reachable is requests.Service.ReachableHosts.
	Reachable func(context.Context, *model.Request) ([]string, error)
	// rejections has a knownRejection by PROJECT/JOB.
	rejections sync.Map
	// Budget limits the runs that hosts can cause.
	Budget *budget.Budget

	// Only Pass uses these.
	memories        map[string]*jobMemory // by PROJECT/JOB
	caughtUp        time.Time             // see catchUp
	shortestRest    time.Duration         // of the parts that this pass has left out; see reuse
	differingChecks memo.Value[[]int64]
	missedResults   memo.Value[[]store.MissedResult]
	hostsWithEvents memo.Value[map[int64]int]

	left   memo.Value[map[string]time.Time]
	unseen memo.Value[[]string]

	offline atomic.Pointer[[]string] // the hosts that convergence waits for
}

// New returns a Service, which does nothing until Pass is called.
func New(r *requests.Service) *Service {
	return &Service{
		Env: r.Env, Requests: r, Budget: budget.New(func() time.Time { return r.Now() }), memories: map[string]*jobMemory{},
		Reachable: r.ReachableHosts,
		surveys:   surveys{latest: map[string]survey{}, running: map[string]bool{}, requested: map[string]time.Time{}, changed: map[string]time.Time{}, turn: make(chan struct{}, 1)},
		secrets:   secretReadings{latest: map[string]secretReading{}, running: map[string]bool{}},
	}
}

// Remediates reports whether a run of a finding's job on this server can resolve it.
func (rc *Service) Remediates(f *runindex.Finding) bool {
	project, name, _ := strings.Cut(f.Job, "/")
	j, err := rc.Projects.Job(project, name)
	return err == nil && !j.Check && f.State != model.HostUnreachable
}

// remediationInputs are what a decision about the remediation of a job reads.
type remediationInputs struct {
	state remediation.State
	facts remediation.Facts // zero if remediation is off
}

// Reconcile advances the remediation of PROJECT/JOB, and returns when the next grace period ends.
// It returns store.ErrRequestChanged if another server was first, or has to decide.
func (rc *Service) Reconcile(ctx context.Context, name string) (next time.Time, err error) {
	return rc.remediate(ctx, name, new(memo.Value[remediationInputs]))
}

// remediate is Reconcile with the inputs of an earlier call.
func (rc *Service) remediate(ctx context.Context, name string, last *memo.Value[remediationInputs]) (next time.Time, err error) {
	project, job, _ := strings.Cut(name, "/")
	j, jobErr := rc.Projects.Job(project, job)
	behind, err := rc.Projects.Behind(ctx, project)
	if err != nil {
		return next, err
	}
	if behind || rc.cannotReadJob(project, jobErr) {
		return next, store.ErrRequestChanged
	}

	rest, err := rc.restIn(ctx, project)
	if err != nil {
		return next, err
	}
	isOn := jobErr == nil && j.Remediate.On
	read, err := reuse(ctx, rc, last, rest, func(ctx context.Context) (in remediationInputs, err error) {
		rc.dependOnJob(ctx, project, job, j)
		if in.state, err = rc.DB.Remediation(ctx, name); err == nil && isOn {
			in.facts, err = rc.remediationFacts(ctx, project, j, in.state)
		}
		return in, err
	})
	if read.Rest > 0 || err != nil {
		return next, err
	}
	before, f := read.Value.state, read.Value.facts
	f.Now = rc.Now()

	d := remediation.Decision{Cancel: map[int64]string{}}
	var added *model.Request
	if !isOn {
		for _, h := range before {
			d.Cancel[h.Request] = "Remediation was turned off."
		}
	} else if d = remediation.Decide(before, f); len(d.Verify) > 0 {
		added = rc.verification(ctx, f.Requests[before[d.Verify[0]].Request].Request, d.Verify)
	} else if added, err = rc.nextRepair(ctx, project, job, d, f); err != nil {
		return next, err
	}

	keepsRequests := added == nil && len(d.Cancel) == 0
	if keepsRequests && len(store.RemediationChanges(before, d.State)) == 0 {
		return d.Next, nil
	}
	var runs []*model.Request
	if added != nil {
		runs = append(runs, added)
	}
	return d.Next, rc.request(ctx, runs, func(tx *store.Tx) error { return rc.storeDecision(ctx, tx, name, before, d, added) })
}

// remediationFacts reads the requests before the findings, so that the findings include the runs
// of those that are closed.
func (rc *Service) remediationFacts(ctx context.Context, project string, j *jobs.Job, state remediation.State) (f remediation.Facts, err error) {
	name := project + "/" + j.Name
	f = remediation.Facts{Now: rc.Now(), Rules: j.Remediate.Rules(), Requests: map[int64]remediation.Request{}}
	for _, h := range state {
		for _, id := range []int64{h.Request, h.Check} {
			if _, known := f.Requests[id]; id == 0 || known {
				continue
			}
			q, err := rc.DB.Request(ctx, id)
			if err != nil {
				return f, err
			}
			if q == nil || q.FullName() != name || q.Requester.Kind != model.ByRemediation { // a repaired database reuses request numbers
				continue
			}

			p, err := rc.DB.RequestProgress(ctx, id)
			if p == nil {
				return f, cmp.Or(err, store.ErrRequestChanged)
			}
			succeeded := q.Error == "" && record.State(p.RunState).Succeeded() && p.Unreachable == 0 // an offline host is not repaired
			outdated := !q.Unsupported && dependOn(ctx, func() bool { return rc.Requests.Outdated(q) != "" })
			f.Requests[id] = remediation.Request{Request: q, RunStarted: p.RunStarted, Succeeded: succeeded, Outdated: outdated}
		}
	}

	if f.Findings, err = rc.unresolved(ctx, name); len(f.Findings) == 0 || err != nil {
		return f, err
	}

	open, openErr := rc.DB.OpenRequests(ctx)
	for _, q := range open {
		if why := suspendsRemediation(q, project, j.Name); why != "" {
			f.Suspended = why
		}
	}

	holds, holdsErr := rc.DB.Holds(ctx, project, j.Name)
	history, historyErr := rc.History.RevisionsAmong(ctx, project, j.Name, slices.Collect(maps.Keys(f.Findings)))
	restore, restoreErr := rc.restoreOf(ctx, project, j.Name, history)
	if restore.AwaitsConfirmation() {
		f.Suspended = unconfirmedRelease
	}

	held := model.HoldsByHost(holds)
	advice := map[string]string{}
	for host, finding := range f.Findings {
		d := history.Decide(revision.Facts{Host: host, Trigger: revision.Drift, Hold: held[host]})
		why := cmp.Or(d.Why, finding.Wait)
		if _, known := advice[why]; !known {
			if advice[why], err = rc.Advise(ctx, name, why); err != nil {
				return f, err
			}
		}
		finding.Wait = advice[why]
		finding.Applied = d.Applied.Run
		f.Findings[host] = finding
	}

	f.Total, err = rc.DB.JobHostCount(ctx, name)
	return f, errors.Join(err, openErr, holdsErr, historyErr, restoreErr)
}

// suspendsRemediation says why an open request suspends the remediation of a job, or returns "".
// An undo or a pipeline changes which revision the hosts should have.
func suspendsRemediation(q *model.Request, project, job string) string {
	if q.Project != project || q.Options.Check {
		return ""
	}
	if q.Job == job && q.Options.Undo != nil {
		return fmt.Sprintf("An undo of the job is open (request %d).", q.ID)
	}
	if !q.Delegated {
		return ""
	}

	runsJob := func(s model.Step) bool { return s.Job == job }
	hasStep := q.Definition != nil && slices.ContainsFunc(q.Definition.Steps, runsJob)
	if q.Job == job || hasStep {
		return fmt.Sprintf("A rollout or another pipeline of the job is open (request %d).", q.ID)
	}
	return ""
}

// storeDecision carries out a decision. added is a new request, or nil.
func (rc *Service) storeDecision(ctx context.Context, tx *store.Tx, name string, before remediation.State, d remediation.Decision, added *model.Request) error {
	if added != nil {
		for _, host := range added.Options.Hosts {
			h := d.State[host]
			if added.Options.Check {
				h.Check = added.ID
			} else {
				h.Request = added.ID
			}
			d.State[host] = h
		}
	}

	if err := tx.UpdateRemediation(ctx, name, before, d.State); err != nil {
		return err
	}

	ctx = auth.With(ctx, &model.User{Name: string(model.ByRemediation)})
	for id, why := range d.Cancel {
		_, err := requests.Transition(ctx, tx, &model.Request{ID: id}, queue.Cancel, requests.Because(model.CauseSuperseded, why))
		if err == nil {
			err = auth.Audit(ctx, tx, "run not started", name, "requested by remediation: "+why)
		}
		if core.Ignore(err, store.ErrRequestChanged) != nil {
			return err
		}
	}

	project, job, _ := strings.Cut(name, "/")
	for why, hosts := range d.Stops {
		err := auth.Audit(ctx, tx, "remediation stopped", name, "on "+cmp.Or(model.HostList(hosts), "all hosts")+": "+why)
		if err == nil && rc.RemediationStopped != nil {
			err = rc.RemediationStopped(ctx, tx, project, job, hosts, why)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// RemediationStatuses says what remediation does about the drifted and the stopped hosts that the
// user of ctx may view. Empty arguments do not filter. The stop of a whole job comes before its hosts;
// for one host, it is included if the host has a status in that job.
func (rc *Service) RemediationStatuses(ctx context.Context, project, job, host string) (list []model.RemediationStatus, _ error) {
	names, err := rc.DB.RemediatedJobs(ctx)
	for _, name := range names {
		p, j, _ := strings.Cut(name, "/")
		otherProject := project != "" && p != project
		otherJob := job != "" && j != job
		if otherProject || otherJob {
			continue
		}

		state, err := rc.DB.Remediation(ctx, name)
		if err != nil {
			return nil, err
		}
		if host != "" {
			h, ok := state[host]
			if !ok {
				continue
			}
			state = remediation.State{remediation.Job: state[remediation.Job], host: h}
		}
		list = append(list, state.Statuses(p, j)...)
	}
	return list, err
}

// ResumeRemediation ends the stop of a host or, if host is "", all stops of a job, for the user of ctx.
func (rc *Service) ResumeRemediation(ctx context.Context, project, job, host, reason string) error {
	if err := rc.Requests.RequireOnJob(ctx, model.RightRun, project, job); err != nil {
		return err
	}
	reason, err := runspec.CleanReason(reason)
	if err != nil {
		return err
	}

	defer rc.Changed()
	name := project + "/" + job
	return rc.DB.Update(ctx, func(tx *store.Tx) error {
		before, err := tx.Remediation(ctx, name)
		if err != nil {
			return err
		}
		after := maps.Clone(before)
		if !after.Resume(host) {
			return model.Conflict("There is no such stop of remediation. It may have been resumed.")
		}
		detail := strings.TrimSuffix("on "+cmp.Or(host, "all hosts")+": "+reason, ": ")
		return errors.Join(tx.UpdateRemediation(ctx, name, before, after), auth.Audit(ctx, tx, "remediation resumed", name, detail))
	})
}
