package reconcile

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status/remediation"
	"volant/controller/server/status/revision"
	"volant/controller/server/status/runindex"
	"volant/controller/server/work/requests"
)

// Remedy is one run that a user can request for hosts that are out of sync.
//
// A drifted host gets the revision that it has, as in automatic remediation. So does one that has
// failed, if that is possible. Any other host gets the project's present revision, with the
// prompt values of the last run that was applied to it. Those of a check do not count, since it may
// have tried other values, or previewed a request that was then rejected.
type Remedy struct {
	// Spec is for requests.Derived. Its options have the hosts.
	Spec model.RunSpec
	// Refusal says why the run cannot be requested. Spec is then that of the present revision,
	// which can only be checked.
	Refusal string

	found string // the latest run that gave one of the hosts its status
}

// Repeats reports whether the run applies the revision that the hosts have.
func (r *Remedy) Repeats() bool { return r.Spec.Options.Remediation != nil }

// hostsOfJob has what the remedies of all hosts of a job depend on.
type hostsOfJob struct {
	*Service
	project string
	job     *jobs.Job
	repairs *jobRepairs

	history    revision.History
	holds      map[string]*model.Hold
	unresolved map[string]remediation.Finding
	// noRepair and noApply say why no host may get its own revision, or the present one.
	noRepair, noApply string

	values map[string]model.Options // by run
	drafts map[string]draft         // by the spec without hosts
}

// draft is what becomes of a spec when it is requested.
type draft struct{ revision, refusal string }

func (rc *Service) hostsOfJob(ctx context.Context, project string, j *jobs.Job) (*hostsOfJob, error) {
	h := &hostsOfJob{Service: rc, project: project, job: j, values: map[string]model.Options{}, drafts: map[string]draft{}}
	h.repairs = rc.repairsOf(project, j.Name)
	var historyErr, unresolvedErr error
	h.history, historyErr = h.repairs.revisions(ctx)
	h.unresolved, unresolvedErr = rc.History.Unresolved(ctx, project+"/"+j.Name, rc.Now())
	holds, holdsErr := rc.DB.Holds(ctx, project, j.Name)
	restore, restoreErr := rc.restoreOf(ctx, project, j.Name, h.history)
	if err := errors.Join(historyErr, unresolvedErr, holdsErr, restoreErr); err != nil {
		return nil, fmt.Errorf("reading the hosts of the job %s: %w", j.Name, err)
	}

	h.holds = model.HoldsByHost(holds)
	if restore.AwaitsConfirmation() {
		h.noRepair = unconfirmedRelease
	}
	return h, nil
}

// Remedies returns the runs for some hosts of a job, one for each revision that they need. It
// leaves out the hosts that are in sync. values replace prompt values of the present revision.
// The user of ctx must have the right to run the job.
func (rc *Service) Remedies(ctx context.Context, project, job string, hosts []string, values map[string]any) ([]*Remedy, error) {
	if err := rc.Requests.RequireOnJob(ctx, model.RightRun, project, job); err != nil {
		return nil, err
	}
	j, err := rc.Projects.VisibleJob(ctx, project, job)
	if err != nil {
		return nil, err
	}
	h, err := rc.hostsOfJob(ctx, project, j)
	if err != nil {
		return nil, err
	}
	rc.History.ExpireFleet()
	fleet, err := rc.History.Fleet(ctx, "")
	if err != nil {
		return nil, err
	}
	if h.noApply, err = h.whyNotApplied(ctx); err != nil {
		return nil, err
	}

	var list []*Remedy
	byKey, runs := map[draft]*Remedy{}, fleet.FindingRuns(project+"/"+job)
	for _, host := range slices.Compact(slices.SortedFunc(slices.Values(hosts), runindex.CompareNames)) {
		if runs[host] == "" {
			continue
		}
		r, key, err := h.remedyOf(ctx, host, runs[host], values)
		switch same := byKey[key]; {
		case err != nil:
			return nil, err
		case same != nil:
			same.add(r)
		default:
			byKey[key], list = r, append(list, r)
		}
	}
	return list, nil
}

// add adds the hosts of a remedy with the same revision.
func (r *Remedy) add(other *Remedy) {
	o := &r.Spec.Options
	o.Hosts, r.found = append(o.Hosts, other.Spec.Options.Hosts...), max(r.found, other.found)
	if repair := other.Spec.Options.Remediation; repair != nil {
		o.Remediation.Run = max(o.Remediation.Run, repair.Run) // a wave has the package versions of the earlier ones
		o.Remediation.Pending = append(o.Remediation.Pending, repair.Pending...)
	}
}

// remedyOf returns the remedy of one host. Hosts with the same key can share a run.
func (h *hostsOfJob) remedyOf(ctx context.Context, host, run string, values map[string]any) (_ *Remedy, key draft, err error) {
	r := &Remedy{found: run}
	finding, isUnresolved := h.unresolved[host]
	if isUnresolved {
		if r.Spec, err = h.repairOn(ctx, host); err != nil && model.Refusal(err) == "" {
			return nil, key, err
		}
		if finding.Status == model.HostDrifted {
			r.Refusal = model.Refusal(err)
		}
	}
	if !isUnresolved || err != nil {
		r.Refusal = cmp.Or(r.Refusal, h.noApply)
		if r.Spec, err = h.presentSpec(ctx, h.history.Hosts[host].Run, values); err != nil {
			return nil, key, err
		}
	}

	r.Spec.Options.Hosts = []string{host}
	if key, err = h.draftOf(ctx, r.Spec); err != nil {
		return nil, key, err
	}
	r.Refusal = cmp.Or(r.Refusal, key.refusal)
	key.refusal = r.Refusal
	return r, key, nil
}

// repairOn returns the spec that applies the revision of a host again, or a refusal.
func (h *hostsOfJob) repairOn(ctx context.Context, host string) (model.RunSpec, error) {
	d := h.history.Decide(revision.Facts{Host: host, Trigger: revision.Drift, Hold: h.holds[host]})
	if why := cmp.Or(h.noRepair, d.Why); why != "" {
		return model.RunSpec{}, h.repairs.refusal(ctx, why)
	}
	finding := h.unresolved[host]
	finding.Applied = d.Applied.Run
	return h.repairs.repairOf(ctx, host, finding, model.ByUser)
}

// presentSpec returns the spec of the present revision with the variables of a run, or with the
// defaults if run is "".
func (h *hostsOfJob) presentSpec(ctx context.Context, run string, values map[string]any) (s model.RunSpec, err error) {
	o, known := h.values[run]
	if !known && run != "" {
		o, err = h.Requests.Derived().ValuesOfRun(ctx, h.job, run)
		h.values[run] = o
	}
	o.Values = values
	return model.RunSpec{Project: h.project, Job: h.job.Name, Options: o}, err
}

// draftOf identifies what a spec applies. Answers that are written differently may have one value.
func (h *hostsOfJob) draftOf(ctx context.Context, s model.RunSpec) (draft, error) {
	o := s.Options
	rest, _ := json.Marshal([]any{o.Remediation != nil, o.LaterInventory, o.Alerts, o.SecretAnswers}) // the spec has all of them as JSON
	given := fmt.Sprintf("%q %q %q %p %s", s.Content, o.Answers, o.Schedule, o.Step, rest)
	if d, known := h.drafts[given]; known {
		return d, nil
	}

	q, err := h.Requests.Derived().Draft(ctx, s)
	d := draft{refusal: model.Refusal(err)}
	if err == nil {
		d.revision = revision.ID(q.RunSpec) + string(rest)
	} else if d.refusal == "" {
		return d, err
	}
	h.drafts[given] = d
	return d, nil
}

// whyNotApplied says why the present revision must not be requested from a finding, or returns "".
func (h *hostsOfJob) whyNotApplied(ctx context.Context) (string, error) {
	name := h.project + "/" + h.job.Name
	switch request, err := h.rejectedIn(ctx, h.project, h.job.Name, h.history); {
	case err != nil:
		return "", err
	case request != 0:
		return fmt.Sprintf("The project's present revision was rejected by request %d. %s", request, requests.SafeStep(name, h.history)), nil
	}

	// The run would wait for the pipeline, and start as soon as a user gives that up.
	open, err := h.DB.OpenRequestsOfJob(ctx, h.project, h.job.Name)
	if i := slices.IndexFunc(open, func(q *model.Request) bool { return q.Delegated && !q.Options.Check }); i >= 0 {
		return fmt.Sprintf("Pipeline %d of the job has not ended. Let it finish, or cancel it first.", open[i].ID), err
	}
	return "", err
}

// PreviewOf returns the preview of a remedy without a refusal.
func (rc *Service) PreviewOf(ctx context.Context, r *Remedy) (*requests.Preview, error) {
	q, err := rc.Requests.Derived().Draft(ctx, r.Spec)
	if err != nil {
		return nil, err
	}
	p, err := rc.Requests.Previews().Of(ctx, q)
	if err == nil && p.Prediction != nil && p.Prediction.Check.ID < r.found { // from before the drift, it would say that nothing changes
		return requests.Unpredicted(q.RunSpec), nil
	}
	return p, err
}

// Remediate requests the remedy of some hosts of a job for the user of ctx. Of o, it uses Hosts,
// Check, Force, Binding and the prompt values. It refuses hosts that need more than one run.
func (rc *Service) Remediate(ctx context.Context, project, job string, o model.Options, reason string) (*model.Request, error) {
	values := map[string]any{}
	for name, text := range o.Answers {
		values[name] = text
	}
	maps.Copy(values, o.Values)
	remedies, err := rc.Remedies(ctx, project, job, o.Hosts, values)
	if err != nil {
		return nil, err
	}
	r, err := onlyRemedy(remedies, o.Hosts)
	switch {
	case err != nil:
		return nil, err
	case r.Refusal != "" && !o.Check:
		return nil, model.Conflict(r.Refusal)
	case r.Repeats() && len(values) > 0:
		return nil, model.Conflict("These hosts get the prompt values that they had. To use others, run the job on them.")
	}

	r.Spec.Options.Check, r.Spec.Options.Force = o.Check, o.Force
	if o.Check {
		o.Binding = model.Binding{}
	}
	return rc.Requests.Derived().Submit(ctx, r.Spec, o.Binding, reason)
}

// onlyRemedy returns the remedy that has all hosts, or a refusal that says how to divide them.
func onlyRemedy(remedies []*Remedy, hosts []string) (*Remedy, error) {
	const maxNamed = 5

	var covered, parts []string
	for _, r := range remedies {
		covered = append(covered, r.Spec.Options.Hosts...)
		if len(parts) < maxNamed {
			parts = append(parts, model.HostList(r.Spec.Options.Hosts))
		}
	}
	slices.Sort(covered)
	switch inSync := model.Without(hosts, covered); {
	case len(hosts) == 0:
		return nil, model.UserError("No hosts are selected.")
	case len(inSync) > 0:
		return nil, model.Conflict("The job no longer has findings on " + model.HostList(inSync) + ", so nothing was run. Review the findings again.")
	case len(remedies) > 1:
		const text = "These hosts need %d different runs, because their revisions or values differ. Select the hosts of one at a time: %s."
		return nil, model.Conflict(fmt.Sprintf(text, len(remedies), strings.Join(parts, "; ")))
	}
	return remedies[0], nil
}

// confirmRemedy returns a refusal if a host of a user's repair no longer has the revision of that.
func (rc *Service) confirmRemedy(ctx context.Context, q *model.Request, j *jobs.Job) error {
	h, err := rc.hostsOfJob(ctx, q.Project, j)
	if err != nil {
		return err
	}
	revisions := map[string]string{} // by run
	for _, host := range q.Options.Hosts {
		s, err := h.repairOn(ctx, host)
		if why := model.Refusal(err); why != "" {
			return model.Errorf("%s: %s", host, why)
		} else if err != nil {
			return err
		}

		run := s.Options.Remediation.Run
		if revisions[run] == "" {
			s.Options.Check = true
			now, err := rc.Requests.NewRequest(s, nil)
			if err != nil {
				return err
			}
			revisions[run] = revision.ID(now.RunSpec)
		}
		if revisions[run] != revision.ID(q.RunSpec) {
			return model.Errorf("%s: Another run has applied another revision since this one was requested.", host)
		}
	}
	return nil
}
