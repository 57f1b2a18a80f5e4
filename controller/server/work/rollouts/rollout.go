package rollouts

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"volant/controller/change"
	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/pipeline"
	"volant/controller/server/work/pipeline/waves"
	"volant/controller/server/work/requests"
)

// prepareRollout divides the hosts that the plan of a request would change into waves. Held hosts do not count.
func (ro *Service) prepareRollout(ctx context.Context, q *model.Request) (prepared pipeline.Prepared, _ error) {
	spec, project, err := ro.Requests.Admit(ctx, probeOf(q))
	if err != nil {
		return prepared, err
	}
	prepared, err = ro.divide(ctx, q, ro.presenceAmong)
	if err != nil || !prepared.RollbackOnFailure {
		return prepared, err
	}
	return prepared, cannotReturn(prepared.Previous, ro.Requests.Rollbacks().VerifyConnections(ctx, q, spec, project, prepared.Previous))
}

// Divide is prepareRollout without listing the inventory, so it knows only announced departures.
func (ro *Service) Divide(ctx context.Context, q *model.Request) (pipeline.Prepared, error) {
	return ro.divide(ctx, q, ro.announcedPresence)
}

func (ro *Service) divide(ctx context.Context, q *model.Request, presenceOf presenceSource) (prepared pipeline.Prepared, _ error) {
	planned, err := ro.StoredPlan(ctx, q)
	if err != nil {
		return prepared, err
	}
	report := &planned.Report
	held, err := ro.DB.HostsHeldFor(ctx, q.RunSpec)
	if err != nil {
		return prepared, err
	}

	departed, err := departedDuringPlan(ctx, q, report, presenceOf)
	if err != nil {
		return prepared, err
	}

	var unplanned []string
	var firstError string
	for _, f := range report.Failures {
		hosts := model.Without(model.Without(f.Hosts, held), departed)
		unplanned = append(unplanned, hosts...)
		if firstError == "" && len(hosts) > 0 {
			firstError = taskError(f.Task.Name, hosts[0], f.Message)
		}
	}
	slices.Sort(unplanned)
	unplanned = slices.Compact(unplanned)

	r := *q.Definition.Rollout
	changed := report.Changed()
	drained, err := ro.Executor.DrainedInPlan(ctx, q.RunSpec, report)
	if err != nil {
		return prepared, err
	}
	for _, host := range drained { // each needs a wave that undrains it, even if it would not change
		changed[host] = append([]string{}, changed[host]...)
	}
	for _, host := range slices.Concat(unplanned, held, departed) {
		delete(changed, host)
	}

	prepared.Unplanned = unplanned
	prepared.ChangesPackages = needsPackagesGate(report)
	prepared.Held = held
	prepared.Pending = report.Pending
	if q.Options.Hosts != nil {
		prepared.Held = model.Within(held, slices.Sorted(slices.Values(q.Options.Hosts)))
	}

	prepared.MaxFailures = r.MaxFailures.Hosts + int(r.MaxFailures.Percent*float64(len(changed)+len(unplanned))/100)
	if len(unplanned) > prepared.MaxFailures {
		return prepared, model.Errorf("These hosts could not be planned, and max_failures allows %d: %s.%s Nothing was changed.%s",
			prepared.MaxFailures, model.HostList(unplanned), firstError, requests.SkipAdvice(q))
	}

	// Without a host, no gate would judge the revision that convergence then spreads.
	hosts := slices.Sorted(maps.Keys(changed))
	releasesUngated := q.Converges() && !model.HasManagedHost(hosts)
	if releasesUngated && model.HasManagedHost(slices.Collect(maps.Keys(report.Changed()))) {
		if len(departed) > 0 {
			return prepared, model.Errorf("All hosts that would change are held or have left, so nothing was released.")
		}
		return prepared, model.Errorf("The job is held on all hosts that would change, so nothing was released.")
	}

	if r.Undo && len(hosts) > 0 {
		if err := ro.requireUndoData(ctx, q, changed); err != nil {
			return prepared, err
		}
	}

	if len(hosts) > 0 {
		if err := ro.prepareRollback(ctx, q, &prepared); err != nil {
			return prepared, err
		}
	}

	if prepared.New, err = ro.newHosts(ctx, q, changed); err != nil {
		return prepared, err
	}

	fleet, err := waves.FleetOf(r, planned.Plan, changed)
	if err == nil { // a drained host returns to service before another one is drained
		hasDrained := len(drained) > 0
		fleet.Leaders = slices.Concat(fleet.Leaders, slices.DeleteFunc(drained, func(host string) bool { return slices.Contains(fleet.Leaders, host) }))
		if q.Options.Rollback != nil && hasDrained {
			r.Waves = leadersFirst(r, len(fleet.Leaders))
		}
		prepared.Stages, err = waves.Split(r, fleet)
	}
	if err == nil && report.ChangesPackages() && q.Options.Rollback == nil {
		err = requireTestedVersions(r, planned.Plan, fleet)
	}
	return prepared, err
}

// leadersFirst returns the waves of a rollout with one more for its first hosts. A wave of a
// pattern would not take a leader that it does not match.
func leadersFirst(r model.Rollout, hosts int) []model.WaveSize {
	if len(r.Patterns()) == 0 {
		return r.Waves
	}
	first := slices.IndexFunc(r.Waves, func(w model.WaveSize) bool { return w.Approve == "" })
	return slices.Insert(slices.Clone(r.Waves), first, model.WaveSize{Amount: model.Amount{Hosts: hosts}})
}

// requireTestedVersions fails if a later wave would get another version of a package than the first
// one, as when the mirrors of the hosts differ.
func requireTestedVersions(r model.Rollout, planned *plan.Plan, fleet waves.Fleet) error {
	if c := planned.ConflictWithCanaries(waves.First(r, fleet)); c != nil {
		return model.Errorf("%s would get %s, but the first wave tests %s on %s. Nothing was changed. "+
			"Synchronize their mirrors, or start the waves with canary and enough max_canaries to test both.", c.Host, c.Untested, c.Tested.New, c.Canary)
	}
	return nil
}

// requireUndoData fails if the plan of a request shows that a changing host would keep no undo data.
func (ro *Service) requireUndoData(ctx context.Context, q *model.Request, changed map[string][]string) error {
	if _, err := ro.Projects.UndoIdentity(q.Project); err != nil {
		return fmt.Errorf("on_failure: undo requires the project's key for undo data: %w", err)
	}
	planned, err := ro.History.ChangesOf(ctx, q.Options.Plan.Run)
	if err != nil {
		return err
	}

	var hosts []string
	var reason string
	for _, h := range planned.Hosts {
		if i := slices.IndexFunc(h.Logins, func(l change.Login) bool { return l.NotUndoable != "" }); i >= 0 && changed[h.Name] != nil {
			hosts = append(hosts, h.Name)
			reason = cmp.Or(reason, h.Name+": "+h.Logins[i].NotUndoable)
		}
	}
	if hosts != nil {
		return model.Errorf("The rollout has on_failure: undo, but these hosts would keep no undo data: %s (%s). Nothing was changed.", model.HostList(hosts), reason)
	}
	return nil
}

// hostsToUndo returns the hosts that a stage undoes, of those that the run of a request has
// changed. These include the hosts that tasks were delegated to, unless hosts of a convergence run
// stay as they are.
func hostsToUndo(s model.Stage, run *model.Request, changed []string) []string {
	own := slices.Sorted(slices.Values(s.Hosts))
	leftOut := model.Without(run.Options.Hosts, own)
	if run.Options.Converge != nil && len(leftOut) > 0 {
		leftOut = model.Without(changed, own)
	}
	return model.Without(changed, sortedSet(slices.Concat(leftOut, s.Departed)))
}

// undoRequest returns the request that undoes an attempt of a wave or a convergence run, or nil if
// that changed no host that is present.
func (ro *Service) undoRequest(ctx context.Context, q *model.Request, p *model.Pipeline, i int) (*model.Request, error) {
	wave, err := ro.DB.Request(ctx, p.Stages[i].Undoes)
	if err != nil {
		return nil, err
	}
	if wave != nil && wave.Run == "" && wave.Cause == model.CauseHeld {
		return nil, nil
	}
	if wave == nil || wave.Run == "" {
		return nil, model.Errorf("The run has no record, so its changes are unknown.")
	}
	if _, run, err := ro.History.Summary(ctx, wave.Run); err == nil && run.State == record.StateRunning { // it has lost its lease, and is stopping
		return nil, store.ErrRequestChanged
	}
	changed, err := ro.Requests.UndoHosts(ctx, wave.Run)
	hosts := model.Without(hostsToUndo(p.Stages[i], wave, changed), pipeline.LeftAlone(p))
	if len(hosts) == 0 {
		return nil, err
	}

	s := model.RunSpec{Project: q.Project, Job: q.Job, Requester: q.Requester, Reason: p.Undo.Message}
	approver := ""
	if p.Undo.User != "" {
		s.Requester = model.Requester{Kind: model.ByUser, Name: p.Undo.User}
		approver = p.Stages[p.Undo.First].User
	}
	s.Options.Undo = &model.Undo{
		Run: wave.Run, Handlers: q.Definition.Rollout.UndoHandlers,
		Exact: p.Undo.Exact, Override: p.Undo.Override, Keep: p.Undo.Keep, Credentials: p.Undo.Credentials,
	}
	if len(hosts) < len(changed) {
		s.Options.Hosts = hosts
	}
	s.Options.Answers = ro.Requests.Unseal(q)

	project, j, err := ro.CurrentJob(q)
	if err == nil && q.Content.Commit != "" {
		j, err = ro.Requests.UndoneJob(ctx, q, project)
	}
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(s.Options.Answers, func(name, text string) bool { return text == "" || j.Prompts[name].Type != jobs.Secret }) // a step has further ones
	if s, err = ro.Requests.CompleteUndo(ctx, s); err != nil {
		return nil, err
	}

	s.Options.Parent = &model.Parent{}
	draft, err := ro.Requests.NewRequest(s, nil)
	if err != nil {
		return nil, err
	}
	child := ro.childOf(q, p, i, draft.RunSpec)
	child.Sealed = draft.Sealed
	approveAs(child, approver)
	return child, nil
}
