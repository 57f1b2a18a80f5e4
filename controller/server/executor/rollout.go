package executor

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"volant/controller/change"
	"volant/controller/change/plan"
	"volant/controller/record"
	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/pipeline"
	"volant/controller/server/pipeline/promgate"
	"volant/controller/server/pipeline/waves"
	"volant/controller/server/store"
)

// prepareRollout divides the hosts that the plan of a request would change into waves. Held hosts do not count.
func (e *Executor) prepareRollout(ctx context.Context, q *model.Request) (prepared pipeline.Prepared, _ error) {
	spec, project, err := e.admit(ctx, probeOf(q))
	if err != nil {
		return prepared, err
	}
	return e.divide(ctx, q, func(hosts []string) (map[string]string, error) { return e.domains(ctx, spec, project, hosts) })
}

// divide is prepareRollout with a source of the failure domains of the changing hosts.
func (e *Executor) divide(ctx context.Context, q *model.Request, domainsOf func(hosts []string) (map[string]string, error)) (prepared pipeline.Prepared, _ error) {
	report, err := e.PlanOf(ctx, q)
	if err != nil {
		return prepared, err
	}
	held, err := e.DB.HeldHosts(ctx, q.Project, q.Job)
	if err != nil {
		return prepared, err
	}
	var unplanned []string
	for _, f := range report.Failures {
		unplanned = append(unplanned, without(f.Hosts, held)...)
	}
	slices.Sort(unplanned)
	r, changed, unplanned := *q.Definition.Rollout, report.Changed(), slices.Compact(unplanned)
	for _, host := range slices.Concat(unplanned, held) {
		delete(changed, host)
	}
	prepared.Unplanned = len(unplanned)
	prepared.MaxFailures = r.MaxFailures.Hosts + int(r.MaxFailures.Percent*float64(len(changed)+len(unplanned))/100)
	if len(unplanned) > prepared.MaxFailures {
		return prepared, userError("These hosts could not be planned, and max_failures allows %d: %s. Nothing was changed.", prepared.MaxFailures, hostList(unplanned))
	}
	hosts := slices.Sorted(maps.Keys(changed))
	if r.Undo && len(hosts) > 0 {
		if err := e.requireUndoData(ctx, q, changed); err != nil {
			return prepared, err
		}
	}
	domains, err := domainsOf(hosts)
	if err == nil {
		prepared.Stages, err = waves.Split(r, changed, domains)
	}
	return prepared, err
}

// requireUndoData fails if the plan of a request shows that a changing host would keep no undo data.
func (e *Executor) requireUndoData(ctx context.Context, q *model.Request, changed map[string][]string) error {
	if _, err := e.Projects.UndoIdentity(q.Project); err != nil {
		return fmt.Errorf("on_failure: undo requires the project's key for undo data: %w", err)
	}
	planned, err := e.History.ChangesOf(ctx, q.Options.Plan.Run)
	if err != nil {
		return err
	}
	var hosts []string
	var reason string
	for _, h := range planned.Hosts {
		if i := slices.IndexFunc(h.Logins, func(l change.Login) bool { return l.NotUndoable != "" }); i >= 0 && changed[h.Name] != nil {
			hosts, reason = append(hosts, h.Name), cmp.Or(reason, h.Name+": "+h.Logins[i].NotUndoable)
		}
	}
	if hosts != nil {
		return userError("The rollout has on_failure: undo, but these hosts would keep no undo data: %s (%s). Nothing was changed.", hostList(hosts), reason)
	}
	return nil
}

// Irreversible returns what an undo of a request's changes would leave, as far as its plan tells. It is
// nil if the request is held to no plan, or if that cannot be read.
func (e *Executor) Irreversible(ctx context.Context, q *model.Request) []plan.Irreversible {
	if q.Options.Plan == nil || q.Definition == nil {
		return nil
	}
	report, err := e.PlanOf(ctx, q)
	if err != nil { // the plan's own page and route report it
		return nil
	}
	rollout := q.Definition.Rollout
	return report.Irreversible(rollout == nil || rollout.UndoHandlers) // the undo of a single run can be asked to repeat handlers
}

// evaluateGates evaluates all gates for a wave. Hosts whose failure was within the budget need no
// series, unless the wave has no others.
func (e *Executor) evaluateGates(ctx context.Context, q *model.Request, s model.Stage) pipeline.Event {
	hosts := without(s.Hosts, slices.Sorted(slices.Values(s.Attempts[len(s.Attempts)-1].Failed)))
	if len(hosts) == 0 {
		hosts = s.Hosts
	}
	config, gates := promgate.Config{Settings: e.Settings.Current(), Secret: e.Projects.OwnSecret}, q.Definition.Rollout.Gates
	results := make([]model.GateResult, len(gates))
	addresses := sync.OnceValue(func() map[string]string { return e.addresses(ctx, q) })
	var all sync.WaitGroup
	for i, g := range gates {
		all.Go(func() {
			r := e.evaluate(ctx, config, q.Project, g, hosts, s.Started, s.Finished)
			// The label may have addresses instead of names. They cost a listing of the inventory.
			if c := config; r.Verdict == model.GateInconclusive && len(r.Missing) > 0 && len(addresses()) > 0 {
				c.Addresses = addresses()
				r = e.evaluate(ctx, c, q.Project, g, hosts, s.Started, s.Finished)
			}
			results[i] = r
		})
	}
	all.Wait()
	return pipeline.Evaluated{Results: results}
}

// undoRequest returns the request that undoes an attempt of a wave, or nil if that changed no host.
func (e *Executor) undoRequest(ctx context.Context, q *model.Request, p *model.Pipeline, i int) (*model.Request, error) {
	wave, err := e.DB.Request(ctx, p.Stages[i].Undoes)
	if err != nil {
		return nil, err
	}
	if wave != nil && wave.Run == "" && wave.Cause == model.CauseHeld {
		return nil, nil
	}
	if wave == nil || wave.Run == "" {
		return nil, userError("The run has no record, so its changes are unknown.")
	}
	if _, run, err := e.History.Summary(ctx, wave.Run); err == nil && run.State == record.StateRunning { // it has lost its lease, and is stopping
		return nil, store.ErrRequestChanged
	}
	if hosts, err := e.UndoHosts(ctx, wave.Run); len(hosts) == 0 {
		return nil, err
	}
	s, approver := model.RunSpec{Project: q.Project, Job: q.Job, Requester: q.Requester, Reason: p.Undo.Message}, ""
	if p.Undo.User != "" {
		s.Requester, approver = model.Requester{Kind: model.ByUser, Name: p.Undo.User}, p.Stages[p.Undo.First].User
	}
	s.Options.Undo, s.Options.Answers = &model.Undo{Run: wave.Run, Handlers: q.Definition.Rollout.UndoHandlers}, e.unseal(q)
	project, j, err := e.currentJob(q)
	if err == nil && q.Content.Commit != "" {
		j, err = e.undoneJob(ctx, q, project)
	}
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(s.Options.Answers, func(name, text string) bool { return text == "" || j.Prompts[name].Type != jobs.Secret }) // a step has further ones
	if s, err = e.completeUndo(ctx, s); err != nil {
		return nil, err
	}
	s.Options.Parent = &model.Parent{}
	draft, err := e.newRequest(s, nil)
	if err != nil {
		return nil, err
	}
	child := e.childOf(q, p, i, draft.RunSpec)
	child.Sealed = draft.Sealed
	approveAs(child, approver)
	return child, nil
}
