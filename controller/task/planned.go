package task

import (
	"fmt"

	"volant/controller/change/plan"
)

// planItem returns what Shared.Plan sees of an item of the task; nil if there is no plan.
func (x *HostTask) planItem() *plan.Item {
	hook := x.runner.opt.Plan
	if hook == nil {
		return nil
	}
	it := &plan.Item{Project: hook.Project(), Host: x.Host, Play: x.play, Task: x.Task, Keywords: x.Step.Keywords}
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
	if len(k.environment) > 0 {
		p.Context = fmt.Sprint(k.environment)
	}
	if k.Become {
		p.Context += "\x00become " + k.BecomeUser
	}
	return it.runner.opt.Plan.Before(p)
}

// afterPlanned shows the plan how an item ended.
func (it *item) afterPlanned() {
	if p := it.planned; p != nil {
		p.Outcome, p.Shown = &it.out.Outcome, it.out.Shown
		it.runner.opt.Plan.After(p)
	}
}
