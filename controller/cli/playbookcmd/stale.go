package playbookcmd

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/controller/change/plan"
	"volant/controller/change/undo"
	"volant/controller/cli"
	"volant/controller/engine/health"
	"volant/controller/engine/run"
	"volant/controller/project/union"
	"volant/controller/project/usererr"
	"volant/controller/report/callbacks"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/jobenv"
)

// codeStale is the exit code of an apply that did not start.
const codeStale = 6

// prepareApply is Prepare for volant apply. It first checks the hosts, and fails if the plan is stale.
func (p *runner) prepareApply(ctx context.Context, u *union.Union, r run.Request, log *run.Journal) (*run.Prepared, error) {
	key, err := p.applying.plan.Key(p.VaultPasswords())
	if err != nil {
		return nil, stale(err.Error())
	}
	if a := p.applying; a.partial {
		a.earlier, err = p.earlierApplies(&r, a.plan.Digest())
		if err != nil {
			return nil, err
		}
	}
	if err := p.downloadForRollout(ctx, u, r, key); err != nil {
		return nil, err
	}
	if err := p.checkAgain(ctx, u, r, key); err != nil {
		return nil, err
	}
	// Tasks have changed the inventory and the variables, so the run starts from the sources again.
	p.NewEngine()
	r.Hold = plan.NewHold(p.applying.plan, key, p.PlanProject())
	r.Plan = r.Hold
	return p.prepareHeld(ctx, u, &r, log, key)
}

// checkAgain plans the selected hosts again, and compares the result.
func (p *runner) checkAgain(ctx context.Context, u *union.Union, r run.Request, key *plan.Key) error {
	a := p.applying
	r.Plan, r.Hold = a.check, plan.NewHold(a.plan, key, p.PlanProject())
	_, r.Hold.IgnoreUnreachable = p.Getenv(jobenv.PartOfPlan)
	r.Check, r.Diff, r.Changes, r.Inputs = true, true, nil, nil
	r.RevertOnLockout = 0         // it needs undo data, even for a task with check_mode: false
	r.Health = health.Playbooks{} // their files would count as new inputs of the plan
	prepared, err := p.prepareHeld(ctx, u, &r, nil, key)
	if err != nil {
		return err
	}
	defer prepared.Close()
	if runs := p.alreadyApplied(r.Hold); len(runs) > 0 {
		return stale(runs...)
	}
	if err := prepared.Check(ctx); err != nil {
		return err
	}
	p.Display.Print("Checking the hosts against the plan of run "+record.Cell(a.plan.Report.Run)+".", "")
	s, err := p.runCheck(ctx, prepared, a.check, key)
	if err != nil {
		return err
	}
	a.offline = s.Stats.Offline()
	if len(a.offline) > 0 {
		p.recording.LeavesOut(a.offline)
		p.Display.Print("These hosts are offline, so they are pending: "+record.Cell(strings.Join(a.offline, ", ")), "")
	}
	if differences := r.Hold.Differences(a.check.Finish(plan.Report{}, a.plan.Options, s.Stats), a.partial); len(differences) > 0 {
		prepared.ReleasePackages(ctx)
		return stale(differences...)
	}
	return nil
}

// runCheck runs a check of an apply, whose results only the collector sees.
func (p *runner) runCheck(ctx context.Context, prepared *run.Prepared, check *plan.Collector, key *plan.Key) (*run.Summary, error) {
	a := p.applying
	check.Begin(key, prepared.PlanSources())
	python, extra := &callbacks.Python{Args: a.coreArgs}, p.Extra.Clone()
	defer func() { p.Extra = extra }() // callbacks may have set some
	defer python.Close(ctx)
	return prepared.Run(ctx, func(bus *events.Bus) error {
		bus.Add(check)
		return p.Callbacks().AddSetters(ctx, bus, &callbacks.PlaybookRun{Playbook: a.plan.Options.Playbooks, Check: true}, python)
	})
}

// prepareHeld prepares a run on the selected hosts of the plan, and compares its inputs.
func (p *runner) prepareHeld(ctx context.Context, u *union.Union, r *run.Request, log *run.Journal, key *plan.Key) (*run.Prepared, error) {
	saved := p.applying.plan
	r.Ledger = plan.NewLedger()
	prepared, err := p.Prepare(ctx, u, *r, log)
	if err != nil {
		return nil, err
	}
	switch err = p.staleInputs(key, prepared.PlanSources()); {
	case err != nil:
	case p.applying.limited:
		err = p.selectPlanned(r.Hold)
	case r.Limit != "":
		p.Inventory.Only(saved.Report.Hosts)
	}
	if err != nil {
		prepared.Close()
		return nil, err
	}
	r.Ledger.Follow(r.Hold, p.applying.partial, p.applying.earlier)
	if !r.Check {
		r.Ledger.Write = p.recording.Line
	}
	return prepared, nil
}

// selectPlanned narrows the limit to the hosts of the plan.
func (p *runner) selectPlanned(hold *plan.Hold) error {
	hosts, err := p.Inventory.Select("all", "localhost")
	if err != nil {
		return err
	}
	var names []string
	planned := slices.Sorted(slices.Values(hold.Plan.Report.Hosts))
	for _, h := range hosts {
		if _, ok := slices.BinarySearch(planned, h.Name); ok {
			names = append(names, h.Name)
		}
	}
	if p.HostsComeAndGo() {
		names, err = p.withoutPending(names)
	} else if len(names) == 0 {
		err = &usererr.Error{Msg: "--limit matches no host of the plan."}
	}
	if err != nil {
		return err
	}
	p.Inventory.Only(names)
	hold.Select(names)
	return nil
}

// withoutPending removes the offline hosts from those of an apply. It fails if the apply needs a host that it lacks.
func (p *runner) withoutPending(names []string) ([]string, error) {
	names = slices.DeleteFunc(names, func(host string) bool { return slices.Contains(p.applying.offline, host) })
	required, _ := p.Getenv(jobenv.RequiredHosts)
	for host := range strings.Lines(required) {
		if host := strings.TrimSuffix(host, "\n"); !slices.Contains(names, host) {
			return nil, stale("it runs a task with run_once on " + host + ", which is offline or has left the inventory")
		}
	}
	_, isPart := p.Getenv(jobenv.PartOfPlan)
	if !isPart && !slices.ContainsFunc(names, record.IsManaged) && slices.ContainsFunc(p.applying.plan.Report.Hosts, record.IsManaged) {
		return nil, nil // success on the controller alone would release the revision
	}
	return names, nil
}

// alreadyApplied names the recorded runs that have applied the plan to selected hosts. The state of a
// host does not show that for commands.
func (p *runner) alreadyApplied(hold *plan.Hold) (differences []string) {
	if p.applying.partial {
		return nil
	}
	const clockSkew = 24 * time.Hour
	dir, digest := record.Dir(filepath.Join(p.StateDir(), "records")), hold.Plan.Digest()
	ids, _ := dir.IDs() // the check of the hosts does not depend on records
	for _, id := range ids {
		e, err := dir.Entry(id)
		if err != nil {
			continue
		}
		s := e.Outline
		if record.IsID(id) && s.Begun.Before(hold.Plan.Report.Created.Add(-clockSkew)) {
			break
		}
		if s.Hosts == nil || s.PlanDigest != digest {
			continue
		}
		var hosts []string
		for host := range e.Hosts(nil, func(p record.Part) bool { return p.HasChanges }) {
			if hold.Covers(host) {
				hosts = append(hosts, host)
			}
		}
		if len(hosts) > 0 && undo.ReversedBy(dir, id) == "" {
			differences = append(differences, fmt.Sprintf("run %s has already applied it to %s; use --continue if that run failed", id, strings.Join(hosts, ", ")))
		}
	}
	return differences
}

// stale returns the error of a plan that is not applied.
func stale(differences ...string) error {
	return staleWith("Resolve this, or make a new plan.", differences)
}

// staleWith is stale with another last line.
func staleWith(advice string, differences []string) error {
	lines := []string{"The plan is stale, so nothing was changed:"}
	for _, d := range differences {
		lines = append(lines, "  - "+record.Cell(d))
	}
	lines = append(lines, advice)
	return &cli.Exit{Code: codeStale, Err: &usererr.Error{Msg: strings.Join(lines, "\n"), AsIs: true}}
}
