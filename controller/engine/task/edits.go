package task

import (
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/vars"
	"volant/internal/py/value"
)

// Edits are an operator's changes to a task for a host's next tries. A driver
// reads them; the debugger replaces them and never changes one in place.
type Edits struct {
	Args *value.Dict // instead of the task's own; nil: those
	Vars *value.Dict // above every variable; nil: none
}

// ArgsOf are the arguments t has now; e may be nil.
func (e *Edits) ArgsOf(t *playbook.Task) *value.Dict {
	if e == nil || e.Args == nil {
		return t.Args
	}
	return e.Args
}

// Apply puts the changed variables above those of v; e may be nil.
func (e *Edits) Apply(v *vars.Context) {
	if e == nil || e.Vars == nil {
		return
	}
	for k, val := range e.Vars.All() {
		v.Set(value.Str(k), val, false)
	}
}
