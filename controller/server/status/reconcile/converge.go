package reconcile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status/converge"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/memo"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/requests"
	"volant/controller/server/work/runspec"
	"volant/internal/wait"
)

// convergeAll advances the convergence of all jobs, and returns when it has to be called again, or zero.
// hosts is the number of hosts about which it has decided anew.
func (rc *Service) convergeAll(ctx context.Context) (next time.Time, hosts int, failures error) {
	names, failures := rc.DB.ConvergingJobs(ctx)
	names = rc.appendJobs(names, func(j *jobs.Job) bool { return j.Converge.On })

	var offline []string
	for _, name := range names {
		var d memo.Result[decisionSummary]
		err := attempt("converging "+name, func() (err error) {
			d, err = rc.converge(ctx, name)
			return err
		})
		failures = errors.Join(failures, core.Ignore(err, store.ErrRequestChanged))
		offline = append(offline, d.Value.offline...)
		next = earliest(next, d.Value.next)
		if !d.Reused {
			hosts += d.Value.hosts
		}
	}
	rc.offline.Store(&offline)
	return next, hosts, failures
}

// decisionSummary is what a pass needs of a converge.Decision that has been carried out.
type decisionSummary struct {
	offline []string
	next    time.Time
	hosts   int
}

// WatchReturns starts a pass when a host connects that convergence waits for, until ctx ends.
func (rc *Service) WatchReturns(ctx context.Context) {
	for rc.Connected != nil && wait.Sleep(ctx, time.Second) {
		offline := rc.offline.Load()
		if offline == nil || len(*offline) == 0 {
			continue
		}
		connected := rc.Connected()
		if slices.ContainsFunc(*offline, func(host string) bool { return !connected[host].IsZero() }) {
			rc.Wake()
		}
	}
}

// converge advances the convergence of PROJECT/JOB.
func (rc *Service) converge(ctx context.Context, name string) (d memo.Result[decisionSummary], _ error) {
	project, job, _ := strings.Cut(name, "/")
	j, jobErr := rc.Projects.Job(project, job)
	_, configured := rc.Settings.Current().Projects[project]
	behind, err := rc.Projects.Behind(ctx, project)
	unknown := behind || rc.cannotReadJob(project, jobErr)
	if err != nil {
		return d, err
	}
	if configured && unknown { // it must not be taken for a job that was removed
		return d, nil
	}

	decides, err := rc.decides(ctx, project, configured)
	if err != nil {
		return d, err
	}
	m := rc.memoryOf(name)
	if !decides || jobErr != nil || !j.Converge.On {
		m.decided = nil
		m.visible = nil
		m.kept = nil
		m.parts.decision.Forget()
	}
	if jobErr != nil || !j.Converge.On {
		if !decides {
			return d, nil
		}
		before, err := rc.convergence(ctx, project, job)
		if err != nil {
			return d, err
		}
		keptErr := secretSharing{rc.memoryOf, rc.Projects}.dropKept(ctx, project, job)
		return d, errors.Join(keptErr, rc.reportListing(ctx, project, job, survey{}), rc.setBlocked(ctx, project, job, ""), rc.storeConvergence(ctx, before, converge.Decision{}, nil))
	}
	if !decides {
		return d, rc.keepReproducible(ctx, project, j)
	}

	// Jobs wait for each other's decisions, so one that rested would delay the others. The whole
	// pass rests instead; see convergenceRest.
	return reuse(ctx, rc, &m.parts.decision, 0, func(ctx context.Context) (decisionSummary, error) {
		rc.dependOnJob(ctx, project, job, j)
		decision, err := rc.decideConvergence(ctx, project, j)
		return decisionSummary{offline: decision.Offline, next: decision.Next, hosts: len(decision.State)}, err
	})
}

// keepReproducible surveys the release of a job for which another server decides, so that this one
// can run it.
func (rc *Service) keepReproducible(ctx context.Context, project string, j *jobs.Job) error {
	verdicts, err := reuse(ctx, rc, &rc.memoryOf(project+"/"+j.Name).parts.release, restPerRow, func(ctx context.Context) (*revision.Revision, error) {
		history, err := rc.History.RevisionVerdicts(ctx, project, j.Name)
		return history.Released, err
	})
	if released := verdicts.Value; released != nil {
		order := rc.newOrder(project, j, nil)
		order.release = released.Request
		order.revision = released.ID
		order.lists = false
		order.inventories = 0 // enrollments do not affect what it can run
		rc.surveyOf(ctx, order)
	}
	return err
}

// decideConvergence decides about a converging job, and carries that out.
func (rc *Service) decideConvergence(ctx context.Context, project string, j *jobs.Job) (d converge.Decision, _ error) {
	before, f, err := rc.convergenceFacts(ctx, project, j)
	if err != nil {
		return d, err
	}
	e, err := rc.readEvidence(ctx, project, j, f.History, before)
	if err != nil {
		return d, err
	}
	s, err := rc.addSurvey(ctx, e, &f)
	if err != nil {
		return d, err
	}

	d, added, err := rc.requestsOf(ctx, before, f, s)
	if err != nil {
		return d, err
	}
	for _, name := range d.Relist {
		rc.keepRelisting(ctx, name, rc.Now)
	}

	m := e.memory
	if err := rc.storeConvergence(ctx, before, d, added); err != nil {
		m.decided = nil
		return d, err
	}
	m.decided = new(otherOf(project, j, d.State, f.History, s))
	m.horizon = horizonOf(e, d.State)
	rc.dependOnAgents(ctx, e, f, d.State)
	memo.Until(ctx, earliest(d.Next, e.next))
	return d, rc.reportBlocked(ctx, e, f, d.State)
}

// addSurvey adds to the facts what follows from the job's inventory, its secrets and other jobs.
func (rc *Service) addSurvey(ctx context.Context, e *evidence, f *converge.Facts) (s survey, err error) {
	order := rc.newOrder(e.project, e.job, e.memory.variables)
	for run := range e.sets {
		order.lastRun = max(order.lastRun, run)
	}
	if released := f.History.Released; released != nil {
		order.release = released.Request
		order.revision = released.ID
	}
	if order.release != 0 || len(e.sets) > 0 {
		s = rc.dependOnSurvey(ctx, e.memory, order)
	}
	if s.release != 0 && s.lists {
		if err := rc.reportListing(ctx, e.project, e.job.Name, s); err != nil {
			return s, err
		}
	}
	if s.release == 0 {
		s.wait = ""
	}

	if e.restore.AwaitsConfirmation() {
		f.Wait = cmp.Or(f.Wait, unconfirmedRelease)
	}
	f.Wait = cmp.Or(f.Wait, s.wait)
	f.Listing = s.listing

	// The approval of the release covers its own list. A later commit can only shorten that.
	f.Follow = slices.DeleteFunc(slices.Clone(s.follow), func(input string) bool { return !slices.Contains(e.job.Converge.Follow, input) })

	own := otherOf(e.project, e.job, e.rows, f.History, s)
	if f.Others, err = rc.othersOf(ctx, *f, own); err != nil {
		return s, err
	}
	open, err := rc.DB.OpenRequests(ctx)
	if err != nil {
		return s, err
	}
	f.Busy = rc.busyHosts(e.project, e.job, open)
	f.Rollout = runningRollout(e.project, e.job.Name, open)

	unseen, err := rc.unseenHosts(ctx)
	if err != nil {
		return s, err
	}
	e.unseen, e.absent = absentSince(unseen, *f)
	hidden, err := rc.updateVisible(ctx, e, *f, s)
	if err != nil {
		return s, err
	}

	e.setPresent(s, rc.dependOnSecrets(ctx, e), hidden, f.Enrolled)
	f.Removed = e.removedHosts()
	f.Unreleased = e.unreleasedHosts()
	f.Checked = e.provenHosts
	events, err := rc.storeEvents(ctx, e)
	if err != nil {
		return s, err
	}
	if f.Doubts, err = rc.doubts(ctx, e, events, f.Follow); err != nil {
		return s, err
	}
	return s, secretSharing{rc.memoryOf, rc.Projects}.shareSecrets(ctx, e, f)
}

// unconfirmedRelease says why nothing is applied by itself after a restore.
const unconfirmedRelease = "Confirm the job's release after the restore, or run the job."

// requestsOf returns the decision with a request for each of its batches.
func (rc *Service) requestsOf(ctx context.Context, before converge.State, f converge.Facts, s survey) (converge.Decision, []*model.Request, error) {
	d := converge.Decide(before, f)
	var added []*model.Request
	for _, batch := range d.Batches {
		q, err := rc.Requests.NewRequest(batchOf(s.spec, batch), nil)
		if f.Wait = model.Refusal(err); f.Wait != "" {
			memo.Repeat(ctx) // a refusal has many possible causes
			return converge.Decide(before, f), nil, nil
		}
		if err != nil {
			return d, nil, err
		}
		added = append(added, q)
	}
	return d, added, nil
}

// cannotReadJob reports whether this server has neither a job that it can run nor the certainty
// that the job does not exist. jobErr is the error of looking it up.
func (rc *Service) cannotReadJob(project string, jobErr error) bool {
	if !rc.Projects.Runnable()[project] {
		return true
	}
	return jobErr != nil && !errors.As(jobErr, new(model.NotFoundError))
}

// batchOf returns the spec of a survey for the hosts of a batch.
func batchOf(s model.RunSpec, batch converge.Batch) model.RunSpec {
	run := *s.Options.Converge
	run.New = batch.New
	run.Inputs = batch.Inputs
	run.Groups = batch.Groups
	s.Options.Converge = &run
	s.Options.Hosts = batch.Hosts
	s.Reason = fmt.Sprintf("The hosts lack the revision that request %d has released.", run.Release)
	if batch.New {
		s.Reason = fmt.Sprintf("New hosts get the revision that request %d has released.", run.Release)
	}
	if batch.Inputs {
		s.Reason = fmt.Sprintf("%s The hosts get the revision that request %d has released.", batch.Cause, run.Release)
	}
	return s
}

func (rc *Service) convergence(ctx context.Context, project, job string) (converge.State, error) {
	rows, err := rc.DB.Convergences(ctx, project, job, "")
	state := make(converge.State, len(rows))
	for _, c := range rows {
		state[c.Host] = c
	}
	return state, err
}

// convergenceFacts returns the state of a job and the facts apart from its survey. It reads the
// requests before the revisions, so that those include the runs of the closed ones.
func (rc *Service) convergenceFacts(ctx context.Context, project string, j *jobs.Job) (converge.State, converge.Facts, error) {
	f := converge.Facts{Project: project, Job: j.Name, MaxFailures: j.Converge.MaxFailures, Results: map[int64]converge.Result{}}
	state, err := rc.convergence(ctx, project, j.Name)
	if err != nil {
		return nil, f, err
	}

	for _, c := range state {
		if _, known := f.Results[c.Request]; known || c.State != model.ConvergenceRunning {
			continue
		}
		f.Results[c.Request], err = rc.resultOf(ctx, c)
		if err != nil {
			return nil, f, err
		}
	}

	var historyErr, enrolledErr error
	f.History, historyErr = rc.History.Revisions(ctx, project, j.Name)
	f.Enrolled, enrolledErr = rc.enrolledHosts(ctx, project, j, nil)
	var failedErr, leftErr error
	f.Failed, failedErr = rc.failedHosts(ctx, project+"/"+j.Name, state)
	f.Left, leftErr = rc.leftHosts(ctx)
	holds, holdsErr := rc.DB.Holds(ctx, project, j.Name)
	pause, pauseErr := rc.DB.Pause(ctx)
	if pause != nil {
		f.Wait = fmt.Sprintf("%s has paused all runs: %s", pause.Who, pause.Reason)
	}
	f.Connected = rc.connections()
	if j.Drain.Value != "" {
		drained, err := rc.DB.DrainedHosts(ctx, project, j.Name)
		if err != nil {
			return nil, f, err
		}
		f.Drained = slices.Sorted(maps.Keys(drained))
	}
	f.Now = rc.Now()
	f.Held = model.HoldsByHost(holds)
	rules := runspec.RulesOf(j)
	f.InWindow = dependOn(ctx, func() bool { return rules.InWindow(rc.Now()) })
	return state, f, errors.Join(historyErr, enrolledErr, failedErr, leftErr, holdsErr, pauseErr)
}

// listsEnrolled reports whether volant.enrolled is among the inventory sources of a job.
func listsEnrolled(j *jobs.Job) bool {
	return slices.Contains(runspec.Values(j.Inventory), jobs.Enrolled)
}

// enrolledHosts returns the hosts that volant.enrolled has in a job: all, or those among some
// names.
func (rc *Service) enrolledHosts(ctx context.Context, project string, j *jobs.Job, names []string) (map[string]model.EnrolledHost, error) {
	if !listsEnrolled(j) {
		return nil, nil
	}
	return rc.EnrolledIn(ctx, project, names)
}

// resultOf returns how far the request of a running host has come.
func (rc *Service) resultOf(ctx context.Context, c model.Convergence) (r converge.Result, _ error) {
	q, err := rc.DB.Request(ctx, c.Request)
	if !requests.IsOfJob(q, c.Project, c.Job) || q.Options.Converge == nil {
		return r, err
	}

	r = converge.Result{Queued: q.State.Pending(), Running: q.State == model.RequestRunning, Run: q.Run}
	switch q.Cause {
	case model.CauseCanceled:
		r.Canceled = true
		r.Failure = "A user has canceled the run."
	case model.CauseStopped, model.CauseNotAdmitted, model.CauseStartFailed:
		r.Failure = q.Error
	}
	if r.Queued { // everyone who may view the job sees the reason
		rights := model.ProjectRights{Jobs: map[string]model.Rights{c.Job: model.RightView}}
		viewer := &model.Permissions{Projects: map[string]model.ProjectRights{c.Project: rights}}
		r.Waits, err = memo.Depend(ctx, func(ctx context.Context) (string, error) { // it changes with time and with the servers
			return rc.Requests.Waits(model.WithPermissions(ctx, viewer), q)
		})
		return r, err
	}
	if q.State.Open() || q.Run == "" {
		return r, nil
	}

	run, err := rc.DB.RunOutcomes(ctx, q.Run)
	if run == nil {
		return r, err
	}
	names, err := rc.DB.HostSetNames(ctx, run.HostSet)
	r.Failed = map[string]bool{}
	for place, outcome := range run.Outcomes.All {
		if outcome == record.Failed && q.Cause != model.CauseServerLost {
			r.Failed[names[place]] = true
		}
	}

	indexed, indexErr := rc.DB.RunsByID(ctx, []string{q.Run})
	allOffline := run.Offline > 0 && run.Offline == len(names)
	if run := indexed[q.Run]; run != nil && q.Cause != model.CauseServerLost && endedWithError(run, allOffline) {
		r.Failure = cmp.Or(r.Failure, "The run ended with an error.")
	}
	return r, errors.Join(err, indexErr)
}

// endedWithError reports whether a run failed as a whole, unless that is because its hosts are
// offline or have left the inventory.
func endedWithError(run *model.Run, allOffline bool) bool {
	return run.State == record.StateFailed && run.Error != "" && !allOffline && !run.MatchedNoHosts()
}

// storeConvergence carries out a decision. added has a request for each of its batches.
func (rc *Service) storeConvergence(ctx context.Context, before converge.State, d converge.Decision, added []*model.Request) error {
	if len(added) == 0 && maps.Equal(before, d.State) {
		return nil
	}

	err := rc.request(ctx, added, func(tx *store.Tx) error {
		after := maps.Clone(d.State)
		for _, q := range added {
			for _, host := range q.Options.Hosts {
				c := after[host]
				c.State = model.ConvergenceRunning
				c.Why = ""
				c.Request = q.ID
				c.Run = ""
				c.RetryAt = time.Time{}
				after[host] = c
			}
		}
		if err := saveChanges(ctx, tx, before, after); err != nil || d.Stopped == nil {
			return err
		}
		return rc.announceStop(ctx, tx, after[""], d.Stopped)
	})
	if err != nil {
		return err
	}

	for _, c := range d.Converged {
		if rc.Converged != nil && !c.Since.IsZero() {
			rc.Converged(c.Project, c.Job, max(0, rc.Now().Sub(c.Since)), c.New)
		}
	}
	return nil
}

// saveChanges stores the rows that differ. It returns store.ErrRequestChanged if another writer was first.
func saveChanges(ctx context.Context, tx *store.Tx, before, after converge.State) error {
	for host, c := range before {
		if _, stays := after[host]; stays {
			continue
		}
		c.State = ""
		if err := tx.SaveConvergence(ctx, c); err != nil {
			return err
		}
	}
	for host, c := range after {
		if c == before[host] {
			continue
		}
		c.Version = before[host].Version
		if err := tx.SaveConvergence(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

func (rc *Service) announceStop(ctx context.Context, tx *store.Tx, stop model.Convergence, hosts []string) error {
	ctx = auth.With(ctx, &model.User{Name: string(model.ByConverge)})
	err := auth.Audit(ctx, tx, "convergence stopped", stop.Project+"/"+stop.Job, "after failures on "+model.HostList(hosts))
	if err != nil || rc.ConvergenceStopped == nil {
		return err
	}
	return rc.ConvergenceStopped(ctx, tx, stop.Project, stop.Job, hosts, stop.Why)
}

// confirmConvergence returns a refusal if a convergence request must not start.
func (rc *Service) confirmConvergence(ctx context.Context, q *model.Request, j *jobs.Job) error {
	if !j.Converge.On {
		return model.Errorf("Convergence was turned off.")
	}

	state, f, err := rc.convergenceFacts(ctx, q.Project, j)
	if err != nil {
		return err
	}

	// The queue waits for a pause and for a window, so neither cancels the request.
	f.Wait = ""
	f.InWindow = true
	if why := converge.Confirm(state, f, q); why != "" {
		return model.UserError(why)
	}

	_, err = rc.Requests.ReleaseRequest(ctx, q.Project, q.Job, f.History.Released.Request)
	return err
}
