package native

import (
	"errors"

	"volant/hostagent/subtask"
	"volant/hostagent/undo/resource"
)

// ErrWouldAct ends a module that is to read only, before it changes anything.
var ErrWouldAct = errors.New("the module would change the host")

// Act is called before a module changes anything on the host, and before it runs a
// command that is not known to only read. A module of modules.ReadsFirst that does not call it
// breaks reading ahead: its answer would count for one that changed nothing. The error
// ends the module; a module that goes on all the same gives no result. Call it again
// after reading that may have blocked: it also stops a module that was abandoned meanwhile.
func (e *Env) Act(changes ...resource.Change) error {
	if e.Abandoned != nil && e.Abandoned() {
		return subtask.ErrAbandoned
	}
	if e.ReadOnly {
		e.Refused = true
		return ErrWouldAct
	}
	e.Acted = true
	if e.Describe != nil {
		for _, c := range changes {
			e.Describe(c)
		}
	}
	return nil
}
