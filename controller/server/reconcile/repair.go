package reconcile

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/queue"
	"volant/controller/server/remediation"
	"volant/controller/server/requests"
	"volant/controller/server/revision"
	"volant/controller/server/runspec"
	"volant/controller/server/store"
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
	history, err := rc.History.Revisions(ctx, project, job)
	if err != nil {
		return nil, err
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
	for i, host := range d.Due {
		if n := len(spec.Options.Hosts); n == f.Rules.HostsAtATime || i-n == maxExamined {
			break
		}
		s, err := rc.repairOf(ctx, project, job, host, f.Findings[host], history)
		switch o := &spec.Options; {
		case err != nil:
			if err := block(err, host); err != nil {
				return nil, err
			}
		case o.Remediation == nil:
			spec = s
		case o.Remediation.Run == s.Options.Remediation.Run:
			o.Hosts, o.Remediation.Pending = append(o.Hosts, host), append(o.Remediation.Pending, s.Options.Remediation.Pending...)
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
// not possible, the error has a refusal.
func (rc *Service) repairOf(ctx context.Context, project, job, host string, drift remediation.Finding, history revision.History) (s model.RunSpec, _ error) {
	s = model.RunSpec{Project: project, Job: job, Requester: model.Trigger(model.ByRemediation)}
	p, j, err := rc.CurrentJob(&model.Request{RunSpec: s})
	if err != nil {
		return s, err
	}
	last, err := rc.History.LastApplied(ctx, s.FullName(), host, drift.Run)
	if err != nil {
		return s, err
	}
	refuse := func(why string) (model.RunSpec, error) {
		return s, model.Errorf("%s. Run the job on this host to make remediation possible.", why)
	}
	if last == nil || last.Check && j.Rollout != nil { // its gates have not seen that commit
		return refuse("No recorded run has applied the job here")
	}
	was, err := rc.DB.Request(ctx, last.Request)
	if err != nil {
		return s, err
	}
	if was == nil || last.Sender != "" || was.FullName() != s.FullName() || was.Run != last.ID || was.Definition == nil || was.Unsupported {
		return refuse("The server does not have the request of the last run here")
	}
	why, err := Unproven(ctx, rc.DB.Reader, history, was)
	if err != nil {
		return s, err
	}
	o := was.Options
	content, _, contentErr := rc.Projects.Content(p)
	switch {
	case last.Undone || o.Undo != nil:
		return refuse("The last run here was undone")
	case why != "":
		return refuse(why)
	case last.Incomplete && o.Remediation == nil:
		return refuse("The last run here failed or did not finish")
	case o.Variant():
		return refuse("The last run here had other tags, another inventory or another ref")
	case len(o.SecretAnswers) > 0:
		return refuse("The last run here had secret answers, which are not stored")
	case last.Overtaken, last.Ahead && content != was.Content:
		return refuse("The host was changed to match a commit that no run has applied here")
	case last.Claimed && content != was.Content:
		return refuse("Drift here was acknowledged or silenced, and the job's tasks have changed since the last run here")
	case was.Definition.Limit != j.Limit || !slices.Equal(was.Definition.Inventories, runspec.Values(j.Inventory)):
		return refuse("The job's inventory or limit has changed since the last run here")
	case was.Content.Commit == "" || p.Commit == "" || was.Content.Path != p.Directory:
		if contentErr != nil || content != was.Content {
			return refuse("The project's directory has changed since the last run here")
		}
	default:
		if err = rc.Projects.Restore(ctx, p, was.Content.Commit); err == nil {
			p, err = rc.Projects.At(p, was.Content.Commit)
		}
		if err != nil {
			return refuse(fmt.Sprintf("The commit %.12s of the last run here is not available", was.Content.Commit))
		}
	}
	if _, err := rc.Projects.RunEnviron(p.WithBranches(was.Content.Branches)); err != nil {
		return refuse("The roles and collections of the last run here are not installed")
	}
	if drift.Pending && last.OtherVariables && !rc.Projects.StaticInventory(p, strings.Fields(last.Inventory)) {
		return refuse("The host has pending changes from a dynamic inventory")
	}
	s.Content, s.Reason = was.Content, "Drift was found. This repeats run "+last.ID+"."
	s.Options = model.Options{
		Hosts: []string{host}, Answers: o.Answers, Schedule: o.Schedule, Step: o.Step, Alerts: o.Alerts, Remediation: &model.Remediation{Run: last.ID},
	}
	if drift.Pending {
		s.Options.Remediation.Pending = []string{host}
	}
	return s, nil
}

// verification returns the check of the current project that follows a remediation, or nil if the
// job admits none. It has the repair's variables: later checks take them from it, and others would turn
// drift into pending changes.
func (rc *Service) verification(repair *model.Request, j *jobs.Job, hosts []string) *model.Request {
	s := model.RunSpec{
		Project: repair.Project, Job: repair.Job, Requester: repair.Requester, Reason: fmt.Sprintf("Check after request %d.", repair.ID),
		Options: model.Options{Check: true, Hosts: hosts, Answers: repair.Options.Answers, Step: repair.Options.Step},
	}
	if repair.Options.Schedule != "" && j.Schedule(repair.Options.Schedule) != nil {
		s.Options.Schedule = repair.Options.Schedule
	}
	q, err := rc.Requests.NewRequest(s, nil)
	if model.Refusal(err) != "" { // the prompts may have changed
		s.Options.Answers, s.Options.Step = nil, nil
		q, err = rc.Requests.NewRequest(s, nil)
	}
	if err != nil {
		rc.Log.Warn("Requesting the check after a remediation failed", "project", s.Project, "job", s.Job, "error", err)
		return nil
	}
	return q
}

// ConfirmRepair repeats the decision for a remediation that is about to start, since it may have
// waited. If the request must not start, it is canceled, and the result is store.ErrRequestChanged.
func (rc *Service) ConfirmRepair(ctx context.Context, q *model.Request) error {
	if !requests.IsRepair(q) {
		return nil
	}
	if _, _, err := rc.CurrentJob(q); err != nil || !rc.Projects.Runnable()[q.Project] {
		return nil //nolint:nilerr // the start fails
	}
	if _, err := rc.Reconcile(ctx, q.FullName()); err != nil {
		return err
	}
	state, err := rc.DB.Remediation(ctx, q.FullName())
	if err != nil {
		return err
	}
	findings, err := rc.History.Unresolved(ctx, q.FullName(), rc.Now())
	if err != nil {
		return err
	}
	history, err := rc.History.Revisions(ctx, q.Project, q.Job)
	if err != nil {
		return err
	}
	for _, host := range q.Options.Hosts {
		s, err := rc.repairOf(ctx, q.Project, q.Job, host, findings[host], history)
		why := model.Refusal(err)
		switch {
		case err != nil && why == "":
			return err
		case err == nil && state[host].Request == q.ID && s.Content == q.Content && s.Options.Remediation.Run == q.Options.Remediation.Run:
			continue
		case err == nil:
			why = "Another run has come first."
		}
		if err := rc.Requests.Apply(ctx, q, queue.Cancel, requests.Because(model.CauseSuperseded, host+": "+why)); err != nil {
			return err
		}
		return store.ErrRequestChanged
	}
	return nil
}

// Unproven says why a repair must not repeat a request, or returns "". A repair passes no gates, so
// the revision of a wave has to be released, or its rollout to have succeeded.
func Unproven(ctx context.Context, db store.Reader, history revision.History, q *model.Request) (string, error) {
	r := history.Of(q.RunSpec)
	switch parent := q.Options.Parent; {
	case r != nil && r.Status == revision.Rejected:
		return fmt.Sprintf("The revision here was rejected: request %d failed a gate or was undone", r.Request), nil
	case r != nil && r.Status != revision.Candidate, parent == nil, parent.Kind != model.StageWave:
		return "", nil
	}
	state, err := db.PipelineState(ctx, q.Options.Parent.Pipeline)
	if state == model.PipelineSucceeded || err != nil {
		return "", err
	}
	return fmt.Sprintf("The revision here is of rollout %d, which has not succeeded", q.Options.Parent.Pipeline), nil
}
