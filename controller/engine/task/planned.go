package task

import (
	"context"

	"volant/controller/change/plan"
	"volant/controller/project/lang/playbook"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/py/value"
)

// Plan returns Shared.Plan.
func (r *Runner) Plan() plan.Hook { return r.opt.Plan }

// planItem returns what Shared.Plan sees of an item of the task; nil if there is no plan.
func (x *HostTask) planItem() *plan.Item {
	hook := x.runner.opt.Plan
	if hook == nil {
		return nil
	}
	it := &plan.Item{Project: hook.Project(), Host: x.Host, Play: x.play, Task: x.Task, Keywords: x.Step.Keywords}
	it.Secrets = x.planSecrets()
	id, known := x.runner.identities.Load(x.Task)
	if !known {
		id = it.Project.Identify(x.play, x.Task)
		x.runner.identities.Store(x.Task, id)
	}
	it.Identity = id.(plan.Identity) //nolint:forcetypeassert // stored above
	return it
}

// beforePlanned shows the plan an item that is about to act.
func (it *item) beforePlanned() error {
	p, k := it.planned, it.keywords
	if p == nil {
		return nil
	}
	p.Module, p.Delegate, p.Args = it.resolved, it.delegate, it.args.Dict
	p.Environment, p.BecomeUser = value.NewDict(len(k.environment)), k.becomeUser()
	for _, variable := range k.environment {
		p.Environment.Set(variable.Name, variable.Value)
	}
	if hold := it.runner.opt.Hold; hold != nil && hold.RestorePlannedNames(p) {
		it.args.Dict = p.Args
		it.warn(events.Warning{Msg: "The task now names other packages than planned. It installs the planned updates, even withdrawn ones. Others need a new plan."})
	}
	return it.runner.opt.Plan.Before(p)
}

// notePlannedUndo records, in the run that makes a plan, why the item's own host would keep no undo
// data. A rollout that undoes its waves must know that before the first.
func (it *item) notePlannedUndo(ctx context.Context, reason string) {
	opt := &it.runner.opt
	if reason == "" || it.planned == nil || opt.Changes == nil || opt.Hold != nil || it.delegate != "" || it.Task.Keywords.Has(playbook.Connection) {
		return
	}
	key := record.LoginKey{Host: it.Host, Login: record.Login{NotUndoable: reason}}
	opt.Changes.Recorder().Login(key, func(*record.LoginKey) {}).Wait(ctx)
}

// afterPlanned shows the plan how an item ended.
func (it *item) afterPlanned() {
	if p := it.planned; p != nil {
		p.Outcome, p.Shown = &it.out.Outcome, it.out.Shown
		it.runner.opt.Plan.After(p)
	}
}
