package run

import (
	"volant/controller/project/usererr"
	"volant/internal/jobenv"
	"volant/internal/py/value"
)

// dropOwnTrigger removes an extra variable that would hide the server's trigger, with a warning.
func dropOwnTrigger(p *Project) {
	if p.jobVars.Has(jobenv.TriggerVariable) && p.Extra.Delete(jobenv.TriggerVariable) {
		usererr.Warn(p.tell(), "The extra variable %s is ignored, because the server sets it.", jobenv.TriggerVariable)
	}
}

// extraWithTrigger returns the extra variables and the server's trigger. Playbooks skip tasks by
// the trigger, so no inventory, play or host may override it. It is not in Extra, which plans and
// records compare between runs.
func extraWithTrigger(p *Project) *value.Dict {
	if p.jobVars == nil || !p.jobVars.Has(jobenv.TriggerVariable) {
		return p.Extra
	}

	extra := value.DictOf(jobenv.TriggerVariable, p.jobVars.Lookup(jobenv.TriggerVariable))
	for name, v := range p.Extra.All() {
		extra.Set(name, v)
	}
	return extra
}
