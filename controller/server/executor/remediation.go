package executor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"volant/controller/record"
	"volant/controller/server/auth"
	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/queue"
	"volant/controller/server/remediation"
	"volant/controller/server/store"
)

// Every server runs remediation.Decide on the stored state of each job. The new state is stored by
// compare-and-set, in the transaction that adds and cancels the requests, so only one server acts.

// RunRemediation remediates drift until ctx is canceled.
func (e *Executor) RunRemediation(ctx context.Context) error {
	const minRest = 100 * time.Millisecond
	for {
		_, changed := e.History.Changes.Value() // before the pass, so that nothing is missed
		started, wait := time.Now(), pollInterval
		names, err := e.DB.RemediatedJobs(ctx)
		for project, j := range e.AllJobs {
			if name := project + "/" + j.Name; j.Remediate.On && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
		for _, name := range names {
			var next time.Time
			jobErr := Recovered(func() (err error) {
				next, err = e.remediate(ctx, name)
				return err
			})
			if err = errors.Join(err, ignoring(jobErr, store.ErrRequestChanged)); !next.IsZero() {
				wait = min(wait, next.Sub(e.Now()))
			}
		}
		if err != nil && ctx.Err() == nil && !errors.Is(err, store.ErrUnavailable) {
			e.Log.Error("Remediating drift failed", "error", err)
		}
		rest := time.After(max(minRest, min(pollInterval, 4*time.Since(started)))) // a large fleet must not keep a core busy
		select {
		case <-changed:
		case <-time.After(wait):
		case <-ctx.Done():
		}
		select {
		case <-rest:
		case <-ctx.Done():
			return nil
		}
	}
}

// remediate advances the remediation of PROJECT/JOB, and returns when the next grace period ends.
// It returns store.ErrRequestChanged if another server was first, or has to decide.
func (e *Executor) remediate(ctx context.Context, name string) (next time.Time, err error) {
	project, job, _ := strings.Cut(name, "/")
	j, jobErr := e.Projects.Job(project, job)
	if behind, err := e.Projects.Behind(ctx, project); behind || err != nil || !e.Projects.Runnable()[project] || jobErr != nil && !errors.As(jobErr, new(model.NotFoundError)) {
		return next, cmp.Or(err, store.ErrRequestChanged)
	}
	before, err := e.DB.Remediation(ctx, name)
	if err != nil {
		return next, err
	}
	d, added := remediation.Decision{Cancel: map[int64]string{}}, (*model.Request)(nil)
	if jobErr != nil || !j.Remediate.On {
		for _, h := range before {
			d.Cancel[h.Request] = "Remediation was turned off."
		}
	} else {
		f, err := e.remediationFacts(ctx, project, j, before)
		if err != nil {
			return next, err
		}
		if d = remediation.Decide(before, f); len(d.Verify) > 0 {
			added = e.verification(f.Requests[before[d.Verify[0]].Request].Request, j, d.Verify)
		} else if added, err = e.nextRepair(ctx, project, job, d, f); err != nil {
			return next, err
		}
	}
	if added == nil && len(d.Cancel) == 0 && len(store.RemediationChanges(before, d.State)) == 0 {
		return d.Next, nil
	}
	if err := e.DB.Update(ctx, func(tx *store.Tx) error { return e.storeDecision(ctx, tx, name, before, d, added) }); err != nil {
		return next, err
	}
	if e.changed(); added != nil {
		e.announce(ctx, added)
	}
	return d.Next, nil
}

// remediationFacts reads the requests before the findings, so that the findings include the runs
// of those that are closed.
func (e *Executor) remediationFacts(ctx context.Context, project string, j *jobs.Job, state remediation.State) (f remediation.Facts, err error) {
	name := project + "/" + j.Name
	f = remediation.Facts{Now: e.Now(), Rules: j.Remediate.Rules(), Requests: map[int64]remediation.Request{}}
	for _, h := range state {
		for _, id := range []int64{h.Request, h.Check} {
			if _, known := f.Requests[id]; id == 0 || known {
				continue
			}
			q, err := e.DB.Request(ctx, id)
			if err != nil {
				return f, err
			}
			if q == nil || q.FullName() != name || q.Requester.Kind != model.ByRemediation { // a repaired database reuses request numbers
				continue
			}
			p, err := e.DB.RequestProgress(ctx, id)
			if p == nil {
				return f, cmp.Or(err, store.ErrRequestChanged)
			}
			succeeded := q.Error == "" && (p.RunState == string(record.StateOK) || p.RunState == string(record.StateChanged))
			f.Requests[id] = remediation.Request{Request: q, Succeeded: succeeded, Outdated: !q.Unsupported && e.Outdated(q) != ""}
		}
	}
	if f.Findings, err = e.History.Unresolved(ctx, name, f.Now); len(f.Findings) == 0 || err != nil {
		return f, err
	}
	open, openErr := e.DB.OpenRequests(ctx)
	for _, q := range open {
		switch {
		case q.Project != project || q.Options.Check:
		case q.Job == j.Name && q.Options.Undo != nil:
			f.Suspended = fmt.Sprintf("An undo of the job is open (request %d).", q.ID)
		case q.Delegated && (q.Job == j.Name || q.Definition != nil && slices.ContainsFunc(q.Definition.Steps, func(s model.Step) bool { return s.Job == j.Name })):
			f.Suspended = fmt.Sprintf("A rollout or another pipeline of the job is open (request %d).", q.ID)
		}
	}
	var heldErr error
	f.Held, heldErr = e.DB.HeldHosts(ctx, project, j.Name)
	f.Total, err = e.DB.JobHostCount(ctx, name)
	return f, errors.Join(err, openErr, heldErr)
}

// storeDecision carries out a decision. added is a new request, or nil.
func (e *Executor) storeDecision(ctx context.Context, tx *store.Tx, name string, before remediation.State, d remediation.Decision, added *model.Request) error {
	if added != nil {
		if err := tx.AddRequest(ctx, added); err != nil {
			return err
		}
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
		_, err := transition(ctx, tx, &model.Request{ID: id}, queue.Cancel, because(model.CauseSuperseded, why))
		if err == nil {
			err = auth.Audit(ctx, tx, "run not started", name, "requested by remediation: "+why)
		}
		if ignoring(err, store.ErrRequestChanged) != nil {
			return err
		}
	}
	project, job, _ := strings.Cut(name, "/")
	for why, hosts := range d.Stops {
		err := auth.Audit(ctx, tx, "remediation stopped", name, "on "+cmp.Or(hostList(hosts), "all hosts")+": "+why)
		if err == nil && e.RemediationStopped != nil {
			err = e.RemediationStopped(ctx, tx, project, job, hosts, why)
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
func (e *Executor) RemediationStatuses(ctx context.Context, project, job, host string) (list []model.RemediationStatus, _ error) {
	names, err := e.DB.RemediatedJobs(ctx)
	for _, name := range names {
		p, j, _ := strings.Cut(name, "/")
		if project != "" && p != project || job != "" && j != job {
			continue
		}
		state, err := e.DB.Remediation(ctx, name)
		if err != nil {
			return nil, err
		}
		if h, ok := state[host]; host != "" && !ok {
			continue
		} else if host != "" {
			state = remediation.State{remediation.Job: state[remediation.Job], host: h}
		}
		list = append(list, state.Statuses(p, j)...)
	}
	return list, err
}

// ResumeRemediation ends the stop of a host or, if host is "", all stops of a job, for the user of ctx.
func (e *Executor) ResumeRemediation(ctx context.Context, project, job, host, reason string) error {
	if err := e.requireOnJob(ctx, model.RightRun, project, job); err != nil {
		return err
	}
	reason, err := cleanReason(reason)
	if err != nil {
		return err
	}
	defer e.changed()
	name := project + "/" + job
	return e.DB.Update(ctx, func(tx *store.Tx) error {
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
