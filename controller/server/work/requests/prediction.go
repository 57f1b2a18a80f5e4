package requests

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
	"volant/controller/server/status/inputs"
	"volant/controller/server/status/runindex"
	"volant/controller/server/work/runspec"
	"volant/internal/shorten"
)

// Prediction is what a check has found on the hosts of a run.
type Prediction struct {
	Check *model.Run
	// Since says that the job has changed hosts, or tried to, after the check.
	Since bool
	// SecretAnswers are the secret prompts that the check had a value for.
	SecretAnswers []string
	Hosts         []string // sorted
	// Findings are the failures, and then the changes.
	Findings []*record.Finding
	// Skipped are the tasks that check mode cannot evaluate, such as commands.
	Skipped []*record.Finding
	// Unfinished are the hosts on which the check ended before the last task.
	Unfinished []string
}

// ChangedHosts returns the number of hosts that would change.
func (p *Prediction) ChangedHosts() int {
	changed := map[string]bool{}
	for _, f := range p.Findings {
		for _, host := range f.Hosts {
			if f.State == record.StateChanged {
				changed[host] = true
			}
		}
	}
	return len(changed)
}

// lister returns the spec of a request with its variables, and the project that has its content.
type lister func(context.Context) (model.RunSpec, *projects.Project, error)

// listerOf returns nil for another ref, whose code runs only once the request starts.
func (pv Previews) listerOf(q *model.Request) lister {
	if q.Options.Ref != "" {
		return nil
	}
	return func(ctx context.Context) (model.RunSpec, *projects.Project, error) { return pv.Listable(ctx, q) }
}

// predict returns what a check has found on the hosts of a request, or why it does not predict it.
func (pv Previews) predict(ctx context.Context, q, check *model.Request, list lister) (*Prediction, model.Mismatch, error) {
	if why := differsFromCheck(q.RunSpec, check); why != "" {
		return nil, why, nil
	}
	report, err := pv.History.Report(ctx, check.Run)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, "", fmt.Errorf("reading the check %s: %w", check.Run, err)
	}
	if err != nil || report.Hosts == nil || report.End == nil || report.Cut || len(Participants(report)) == 0 {
		return nil, model.MismatchIncomplete, nil
	}

	read, err := inputs.Decode(inputs.Encode(report))
	if err != nil {
		return nil, "", fmt.Errorf("reading the inputs of the check %s: %w", check.Run, err)
	}
	state := inputs.StateOf(report)
	c := comparedCheck{Previews: pv, q: q, check: check, report: report, read: read, then: state.Inventory, now: state}
	hosts, why, err := c.hosts(ctx, list)
	if why == "" && err == nil {
		why = c.changedInput(ctx, hosts)
	}
	if why != "" || err != nil {
		return nil, why, err
	}
	return predictionOn(report, hosts), "", nil
}

// comparedCheck compares what a check has read with what a request would read now.
type comparedCheck struct {
	Previews
	q, check *model.Request
	report   *record.Report
	read     *inputs.Snapshot
	then     *inputs.Inventory // of the check
	now      inputs.State
}

// hosts returns the sorted hosts of the request, or a mismatch if the check has left out one of
// them. If it has to list them, it updates the inventory in c.now.
func (c *comparedCheck) hosts(ctx context.Context, list lister) ([]string, model.Mismatch, error) {
	o, was := c.q.Options, c.check.Options
	checked := Participants(c.report)
	selected := checked
	if o.Hosts != nil {
		selected = model.Within(checked, slices.Sorted(slices.Values(o.Hosts)))
	}
	sameLimit := o.Limit == was.Limit
	// includes says that the options of the check cover the hosts of the request. Those of a plan
	// prove nothing, because it leaves out held hosts.
	includes := (sameLimit || was.Limit == "") && (was.Hosts == nil || o.Hosts != nil) && was.PlanFor == 0
	if o.Undo != nil || list == nil {
		return selected, mismatchUnless(includes && sameLimit, model.MismatchHosts), nil
	}

	spec, p, err := list(ctx)
	if err != nil {
		return nil, model.MismatchUnlisted, unlessRefusal(err)
	}
	if sources := runspec.Launched(spec).Inventories; includes && sameLimit && c.isStatic(p, sources) {
		return selected, mismatchUnless(len(selected) > 0, model.MismatchHosts), nil
	}
	listed, err := c.list(ctx, spec, p)
	if err != nil {
		return nil, model.MismatchUnlisted, cmp.Or(ctx.Err(), unlessRefusal(err))
	}

	switch others := model.Without(listed, checked); {
	case !includes && len(others) > 0:
		return nil, model.MismatchHosts, nil
	case slices.ContainsFunc(others, c.hasOtherGroups):
		return nil, model.MismatchInventory, nil
	case includes && sameLimit: // a listing lacks the hosts of groups that the run makes
		return selected, mismatchUnless(len(selected) > 0, model.MismatchHosts), nil
	}
	return listed, "", nil
}

// isStatic reports whether equal content implies an equal inventory.
func (c *comparedCheck) isStatic(p *projects.Project, sources []string) bool {
	return len(sources) > 0 && !slices.Contains(sources, jobs.Enrolled) && c.Projects.StaticInventory(p, sources)
}

// list returns the sorted hosts that the plays of a spec select now.
func (c *comparedCheck) list(ctx context.Context, spec model.RunSpec, p *projects.Project) ([]string, error) {
	variables := c.read.Variables()
	spec.Options.ListVariables = append([]string{record.AddressVariable}, variables...)
	text, err := c.listOutput(ctx, c.q, spec, p, false)
	if err != nil {
		return nil, err
	}
	listed, err := parseListed(text)
	if listed.Inventory != nil {
		c.now.Inventory = inputs.NewInventory(*listed.Inventory, variables)
	}
	return listed.Hosts, err
}

// hasOtherGroups reports whether a host that took no part in the check is new, or has moved. If
// not, the plays have no task for it.
func (c *comparedCheck) hasOtherGroups(host string) bool {
	now := c.now.Inventory
	return now.Has(host) != c.then.Has(host) || !slices.Equal(now.Groups(host), c.then.Groups(host))
}

// changedInput says which input of the check's tasks on some hosts has another value now, or "".
func (c *comparedCheck) changedInput(ctx context.Context, hosts []string) model.Mismatch {
	c.now.Secrets = map[string]string{}
	for _, name := range c.read.Secrets() {
		if digest, err := c.Projects.SecretDigest(ctx, c.q.Project, name); err == nil { // the run reports one that cannot be read
			c.now.Secrets[name] = digest
		}
	}
	enrolled := slices.Contains(runspec.Launched(c.q.RunSpec).Inventories, jobs.Enrolled)
	c.now.Enrolled = func(string) bool { return enrolled }

	comparison := c.read.Compare(c.now)
	for _, host := range hosts {
		switch changes := comparison.Changes(host); {
		case len(changes) == 0:
		case changes[0].Secret() != "":
			return model.MismatchSecret
		default:
			return model.MismatchInventory
		}
	}
	return ""
}

func mismatchUnless(matches bool, why model.Mismatch) model.Mismatch {
	if matches {
		return ""
	}
	return why
}

// unlessRefusal returns nil for an error that has a refusal.
func unlessRefusal(err error) error {
	if model.Refusal(err) != "" {
		return nil
	}
	return err
}

// predictionOn cuts the report of a check down to some sorted hosts.
func predictionOn(report *record.Report, hosts []string) *Prediction {
	cut := func(findings []*record.Finding) (out []*record.Finding) {
		for _, f := range findings {
			some := *f
			if some.Hosts = model.Within(f.Hosts, hosts); len(some.Hosts) == 0 {
				continue
			}
			if f.Varied && some.Hosts[0] != f.Hosts[0] { // the diff is that of the first host
				some.Diff = ""
			}
			out = append(out, &some)
		}
		return out
	}

	failures, _ := report.Failures()
	stopped := runindex.StoppedHostsOf(report)
	return &Prediction{
		Hosts: hosts, Findings: cut(slices.Concat(failures, report.Changed)), Skipped: cut(skippedTasks(report)),
		Unfinished: model.Within(slices.Concat(stopped.Incomplete, stopped.NotRun), hosts),
	}
}

// skippedTasks returns the tasks that a check has skipped because it cannot evaluate them.
func skippedTasks(report *record.Report) []*record.Finding {
	skipped := slices.Clone(report.NotEvaluated)
	for _, t := range report.Tasks {
		isListed := func(f *record.Finding) bool { return f.Number == t.Number }
		if t.Unjudged == "" || slices.ContainsFunc(report.NotEvaluated, isListed) {
			continue
		}
		f := &record.Finding{Task: t.Name, Number: t.Number, Path: t.Path, State: record.StateNotEvaluated, Unjudged: t.Unjudged}
		for host, outcome := range t.ByHost {
			if outcome == record.Skipped && !t.ByCondition[host] {
				f.Hosts = append(f.Hosts, host)
			}
		}
		skipped = append(skipped, f)
	}
	slices.SortStableFunc(skipped, func(a, b *record.Finding) int { return a.Number - b.Number })
	return skipped
}

// addOwnDiffs gives findings the diffs of their first hosts, where the report has only that of a
// host outside the run. It reads the record for a few hosts at most.
func (pv Previews) addOwnDiffs(ctx context.Context, p *Prediction, run string) error {
	const maxReads, maxDiff = 3, 4000

	dir, err := pv.History.Record(ctx, run)
	if err != nil {
		return fmt.Errorf("finding the record of the check %s: %w", run, err)
	}
	diffs := map[string]map[int]string{} // by host and task
	for _, f := range p.Findings {
		host := f.Hosts[0]
		if f.Varied && f.Diff == "" && diffs[host] == nil && len(diffs) < maxReads {
			_, details, err := dir.HostDetails(run, host)
			if err != nil {
				return fmt.Errorf("reading the diffs of the check %s: %w", run, err)
			}
			diffs[host] = map[int]string{}
			for _, d := range details {
				diffs[host][d.Task.Number] = shorten.Text(diffs[host][d.Task.Number]+d.Diff, maxDiff, "...")
			}
		}
		f.Diff = cmp.Or(f.Diff, diffs[host][f.Number])
		f.Varied = f.Varied && (len(f.Hosts) > 1 || f.Diff == "")
	}
	return nil
}

// addRuns sets Check, SecretAnswers and Since, which are shown but decide nothing.
func (pv Previews) addRuns(ctx context.Context, p *Prediction, check *model.Request) error {
	runs, err := pv.History.Index.RunsByID(ctx, []string{check.Run})
	if err != nil {
		return fmt.Errorf("looking up the check %s: %w", check.Run, err)
	}
	p.Check = cmp.Or(runs[check.Run], &model.Run{ID: check.Run, Job: check.FullName(), Started: check.Started, Check: true}) // the index may lag
	p.SecretAnswers = check.Options.SecretAnswers

	latest, err := pv.History.Index.Runs(ctx, model.RunQuery{Job: check.FullName(), Check: "no", Limit: 1})
	if err != nil {
		return fmt.Errorf("finding the last run of a job: %w", err)
	}
	p.Since = len(latest) > 0 && latest[0].ID > check.Run
	return nil
}
