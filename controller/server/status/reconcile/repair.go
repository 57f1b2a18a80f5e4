package reconcile

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status/remediation"
	"volant/controller/server/status/revision"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/queue"
	"volant/controller/server/work/requests"
)

// A remediation is a request with Options.Remediation. It has the content and the variables of the
// run that last applied the job to its hosts, and the job's current rules and SSH key.

// maxExamined bounds the hosts that one pass examines without adding them to a request.
const maxExamined = 100

// nextRepair returns the request for the first hosts that are due and have the same run, or nil.
// It blocks those that cannot be remediated in d.State.
func (rc *Service) nextRepair(ctx context.Context, project, job string, d remediation.Decision, f remediation.Facts) (q *model.Request, err error) {
	if len(d.Due) == 0 {
		return nil, nil
	}

	var spec model.RunSpec
	block := func(err error, hosts ...string) error {
		if model.Refusal(err) == "" {
			return err
		}
		for _, host := range hosts {
			h := d.State[host]
			h.Block(model.Refusal(err), f.Findings[host].Run, f.Now)
			d.State[host] = h
		}
		return nil
	}

	repairs := rc.repairsOf(project, job)
	for i, host := range d.Due {
		added := len(spec.Options.Hosts)
		if added == f.Rules.HostsAtATime || i-added == maxExamined {
			break
		}

		s, err := repairs.repairOf(ctx, host, f.Findings[host], model.ByRemediation)
		switch o := &spec.Options; {
		case err != nil:
			if err := block(err, host); err != nil {
				return nil, err
			}
		case o.Remediation == nil:
			spec = s
		case o.Remediation.Run == s.Options.Remediation.Run:
			o.Hosts = append(o.Hosts, host)
			o.Remediation.Pending = append(o.Remediation.Pending, s.Options.Remediation.Pending...)
		}
	}

	if spec.Options.Remediation == nil {
		return nil, nil
	}
	if q, err = rc.Requests.NewRequest(spec, nil); err != nil {
		return nil, block(err, spec.Options.Hosts...)
	}
	return q, nil
}

// repairOf returns the spec that repeats on a drifted host what was last applied there. If that is
// not possible, the error has a refusal. by is who asks for the repair.
func (rc *jobRepairs) repairOf(ctx context.Context, host string, drift remediation.Finding, by model.RequesterKind) (s model.RunSpec, _ error) {
	s = rc.empty
	now, err := rc.present()
	if err != nil {
		return s, err
	}
	last, err := rc.runs.LastApplied(ctx, host, drift.Applied, drift.Run)
	if err != nil {
		return s, err
	}

	refuse := func(why string) (model.RunSpec, error) {
		return s, rc.refusal(ctx, why+". Run the job on this host to make remediation possible.")
	}

	// A check that found the host in sync can stand in for a run, but not in a job with a rollout,
	// whose gates have not seen that commit.
	onlyChecked := last != nil && last.Check && last.ID != drift.Applied
	if last == nil || (onlyChecked && now.job.Rollout != nil) {
		return refuse("No recorded run has applied the job here")
	}

	was, err := rc.request(ctx, last.Request)
	if err != nil {
		return s, err
	}
	if !requests.HasCompleteSpec(was) || !startedRun(was, s.FullName(), last) {
		return refuse("The server does not have the request of the last run here")
	}

	if onlyChecked { // the host has no revision, so it is as if it caught up
		history, err := rc.revisions(ctx)
		if d := history.Decide(revision.Facts{Trigger: revision.CatchUp, Newest: revision.ID(was.RunSpec)}); d.Why != "" || err != nil {
			return s, cmp.Or[error](err, model.UserError(d.Why))
		}
	}

	if by == model.ByUser { // an acknowledgment only keeps the server from acting by itself
		last.Claimed = false
	}
	if why := unsafeToRepeat(last, was, drift, now.content); why != "" {
		return refuse(why)
	}

	p, why := rc.reproduce(ctx, was, now)
	if why != "" {
		return refuse(why)
	}

	// An earlier commit does not bring back the earlier variables of a dynamic inventory.
	pending := drift.Pending || last.Behind
	pendingVariables := pending && last.OtherVariables
	if pendingVariables && !rc.Projects.StaticInventory(p, strings.Fields(last.Inventory)) {
		return refuse("The host has pending changes from a dynamic inventory")
	}

	s = requests.RepetitionOf(was, last.ID, model.ByRemediation, "Drift was found. This repeats run "+last.ID+".", host)
	if pending {
		s.Options.Remediation.Pending = []string{host}
	}
	return s, nil
}

// startedRun reports whether q is the request of a run of PROJECT/JOB. A run that was reported to
// the server has none, whatever number its record names.
func startedRun(q *model.Request, name string, run *runindex.Applied) bool {
	return run.Sender == "" && q.FullName() == name && q.Run == run.ID
}

// unsafeToRepeat says why repeating the last run on a host may do more than remove its drift, or
// returns "". was is the request of that run, and current is the project's content now.
func unsafeToRepeat(last *runindex.Applied, was *model.Request, drift remediation.Finding, current model.Content) string {
	contentChanged := current != was.Content

	switch {
	case last.Undone || was.Options.Undo != nil:
		return "The last run here was undone"
	case last.Incomplete && was.Options.Remediation == nil: // a failed repair may be tried again
		return "The last run here failed or did not finish"
	case !last.Check && drift.Applied == "":
		return "The revision here is unknown"
	case last.Overtaken, last.Ahead && contentChanged:
		return "The host was changed to match a commit that no run has applied here"
	case last.Claimed && contentChanged:
		return "Drift here was acknowledged or silenced, and the job's tasks have changed since the last run here"
	}
	return ""
}

const lastRun = "the last run here"

// verification returns the check that follows a repair, or nil if the job admits none.
func (rc *Service) verification(ctx context.Context, repair *model.Request, hosts []string) *model.Request {
	s := model.RunSpec{
		Project: repair.Project, Job: repair.Job, Requester: repair.Requester, Reason: fmt.Sprintf("Check after request %d.", repair.ID),
		Options: variablesOf(repair),
	}
	s.Options.Hosts = hosts
	q, err := rc.newCheck(ctx, s, false)
	if err != nil {
		rc.Log.Warn("Requesting the check after a remediation failed", "project", s.Project, "job", s.Job, "error", err)
		return nil
	}
	return q
}

// ConfirmStart repeats the decision for a request that is about to start, since it may have
// waited. If the request must not start, it is canceled, and the result is store.ErrRequestChanged.
func (rc *Service) ConfirmStart(ctx context.Context, q *model.Request) error {
	_, j, err := rc.CurrentJob(q)
	if core.Transient(err) { // the project may be ready by the time of the start
		return err
	}
	if err != nil || !rc.Projects.Runnable()[q.Project] {
		return nil //nolint:nilerr // the start fails
	}

	switch {
	case requests.IsRepair(q) && q.RepairsForUser():
		err = rc.confirmRemedy(ctx, q, j)
	case requests.IsRepair(q):
		err = rc.confirmDrift(ctx, q, j)
	case q.Options.Converge != nil && q.Options.Check:
		err = rc.confirmCheck(ctx, q)
	case q.Options.Converge != nil && q.Options.Parent != nil: // the rollback of a rollout
		_, err = rc.Requests.RollbackRelease(ctx, q.Project, q.Job, q.Options.Converge.Release)
	case q.Options.Converge.IsForReturnedHosts():
		err = rc.confirmReturned(ctx, q)
	case q.Options.Converge != nil:
		err = rc.confirmConvergence(ctx, q, j)
	case q.Options.RollsBack():
		err = rc.Requests.Rollbacks().ConfirmRollback(ctx, q)
	default:
		if err = rc.RefuseRejected(ctx, q); err == nil {
			err = rc.refuseOlderThanRejection(ctx, q)
		}
	}

	return rc.cancelIfRefused(ctx, q, err)
}

// cancelIfRefused cancels a pending request if err has a refusal, and then returns
// store.ErrRequestChanged. Otherwise it returns err.
func (rc *Service) cancelIfRefused(ctx context.Context, q *model.Request, err error) error {
	why := model.Refusal(err)
	if why == "" || core.Transient(err) {
		return err
	}
	return cmp.Or(rc.Requests.Apply(ctx, q, queue.Cancel, requests.Because(model.CauseSuperseded, why)), store.ErrRequestChanged)
}

// confirmDrift returns a refusal if the hosts of a repair need another one, or none.
func (rc *Service) confirmDrift(ctx context.Context, q *model.Request, j *jobs.Job) error {
	if _, err := rc.Reconcile(ctx, q.FullName()); err != nil {
		return err
	}

	state, stateErr := rc.DB.Remediation(ctx, q.FullName())
	f, err := rc.remediationFacts(ctx, q.Project, j, nil)
	if err = cmp.Or(err, stateErr); err != nil {
		return err
	}

	repairs := rc.repairsOf(q.Project, q.Job)
	for _, host := range q.Options.Hosts {
		s, err := repairs.repairOf(ctx, host, f.Findings[host], model.ByRemediation)
		switch why := cmp.Or(f.Findings[host].Wait, model.Refusal(err)); {
		case why != "":
			return model.Errorf("%s: %s", host, why)
		case err != nil:
			return err
		}

		sameRepair := s.Content == q.Content && s.Options.Remediation.Run == q.Options.Remediation.Run
		if state[host].Request != q.ID || !sameRepair {
			return model.Errorf("%s: Another run has come first.", host)
		}
	}
	return nil
}

// RejectedBy returns the request that has rejected the present revision of PROJECT/JOB, or 0.
func (rc *Service) RejectedBy(ctx context.Context, name string) (int64, error) {
	project, job, _ := strings.Cut(name, "/")
	history, err := rc.History.RevisionVerdicts(ctx, project, job)
	if err != nil {
		return 0, err
	}
	return rc.rejectedIn(ctx, project, job, history)
}

// rejectedIn is RejectedBy for a caller that has the job's revisions, with any of its hosts.
func (rc *Service) rejectedIn(ctx context.Context, project, job string, history revision.History) (int64, error) {
	p := rc.Projects.Get(project)
	if p == nil || !hasRejected(history) {
		return 0, nil
	}

	if r := rejectedWith(history, rc.contentOf(ctx, p)); r != nil {
		return r.RejectedBy(), nil
	}

	// A later commit may still have a change that was rolled back.
	r, err := presentRejection(model.Unrestricted(ctx), rc, project, job, history)
	if r == nil || !r.RolledBack {
		return 0, err
	}
	return r.RejectedBy(), nil
}

// Rejections returns RejectedBy for one page or list. It reads each job once, and gives 0 after an error.
func (rc *Service) Rejections(ctx context.Context) func(name string) int64 {
	known := map[string]int64{}
	return func(name string) int64 {
		if _, ok := known[name]; !ok {
			known[name], _ = rc.RejectedBy(ctx, name) // the launch form and the API ask again
		}
		return known[name]
	}
}

// RefuseRejected returns a refusal if a schedule, an alert or a push must not apply the revision of its request.
func (rc *Service) RefuseRejected(ctx context.Context, q *model.Request) error {
	if !appliesAutomatically(q) {
		return nil
	}

	history, err := rc.History.Revisions(ctx, q.Project, q.Job)
	if err == nil && history.Released == nil {
		err = rc.Requests.Rollbacks().RefuseRenamed(ctx, q)
	}
	if err != nil || !slices.ContainsFunc(history.Revisions, func(r *revision.Revision) bool { return r.Status == revision.Rejected }) {
		return err
	}

	spec, p := q.RunSpec, rc.Projects.Get(q.Project)
	var holds []model.Hold
	if q.ID != 0 { // it may follow a newer commit, and the holds that this one ends are released
		spec, p, err = rc.Requests.Admit(ctx, q)
		if model.Refusal(err) != "" && !core.Transient(err) {
			return nil // the start fails for the same reason
		}
		if err != nil {
			return err
		}
		if holds, err = rc.DB.Holds(ctx, q.Project, q.Job); err != nil {
			return err
		}
	}

	f := revision.Facts{Trigger: revision.Automatic, Newest: revision.ID(spec)}
	if i := slices.IndexFunc(holds, func(h model.Hold) bool { return h.ByGate() }); i >= 0 {
		f.Unchanged = holds[i].Request
	}
	catchesUp := q.Requester.Kind == model.BySchedule && len(q.Options.Hosts) > 0 && q.Options.Parent == nil
	if catchesUp {
		f.Trigger = revision.CatchUp
	}

	if d := history.Decide(f); d.Action == revision.Wait {
		return model.UserError(d.Why)
	}
	return rc.Requests.Rollbacks().RefuseReplaced(ctx, spec, p, history)
}

// appliesAutomatically reports whether a schedule, an alert or a push has asked to change hosts.
func appliesAutomatically(q *model.Request) bool {
	by := q.Requester.Kind
	automatic := by == model.BySchedule || by == model.ByAlert || by == model.ByPush
	if !automatic || !q.Options.RunsJob() {
		return false
	}

	// A wave or a slice has the revision of its pipeline, but a step has that of its own job.
	parent := q.Options.Parent
	return parent == nil || parent.Kind == model.StageStep
}
