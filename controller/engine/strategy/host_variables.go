package strategy

import (
	"volant/actions"
	"volant/controller/engine/task"
	"volant/internal/py/value"
)

// hostVariables stores the variables that an action sets, see [actions.HostVariables].
func (b *batch) hostVariables(j *running, it *task.Outcome) {
	if !it.Value.Has(actions.HostVariables) {
		return
	}
	store := b.runner.opt.Store
	own := b.targets(j, it)
	targets := own
	if it.Delegate != "" && it.DelegateFacts {
		targets = []string{b.runner.tasks.HostNamed(it.Delegate)}
	}
	set := func(layer string, hosts []string, put func(host, name string, v any, marked bool)) {
		variables := it.HostVariables(layer)
		for k, v := range variables.All() {
			store.WarnReserved(value.Str(k), variables.KeyPos(value.Str(k)))
			for _, h := range hosts {
				put(h, value.Str(k), v, it.Untrusted)
			}
		}
	}
	if facts := it.HostVariables(actions.CacheableFactLayer); facts.Len() > 0 {
		for _, h := range targets {
			store.SetFacts(h, facts, it.Untrusted)
		}
	}
	set(actions.IncludeVarsLayer, targets, store.Include)
	set(actions.EphemeralFactLayer, targets, store.SetFact)
	set(actions.RegisterVarsLayer, own, store.SetFact)
}
