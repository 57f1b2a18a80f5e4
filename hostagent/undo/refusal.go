package undo

import (
	"fmt"
	"slices"

	"volant/hostagent/undo/resource"
	"volant/wire"
)

// A run that relies on its undo data makes no change whose old state it cannot save first. Any
// other run makes the change, and warns.

// reliesOnUndo reports whether a plan has shown the run's changes as reversible, or a guard or a
// rollout may have to reverse them.
func reliesOnUndo(s *wire.UndoScope) bool { return s.Planned || s.Armed || s.Rollout != "" }

// lose makes e a change whose old state could not be saved.
func (e *entry) lose(err error) {
	if e.Reversal != wire.ReversalNone {
		e.unsaved = err
	}
	e.giveUp(notSaved(err))
}

func isUnsaved(e *entry) bool { return e.unsaved != nil }

// Refusal returns why the sub-task must not make the change that it has described, or nil. r may
// be nil.
func (r *Recorder) Refusal() error {
	if r == nil {
		return nil
	}
	if err := r.refusal.Load(); err != nil {
		return *err
	}
	return nil
}

// refuseUnsaved refuses the sub-task if the change c could not be saved. known is the number of
// entries from before Describe. The newer ones are then dropped, since they will not happen.
func (r *Recorder) refuseUnsaved(c resource.Change, known int) {
	var err error
	what := "its changes"
	if i := slices.IndexFunc(r.entries[known:], isUnsaved); i >= 0 {
		e := r.entries[known+i]
		err = e.unsaved
		if !e.Private && e.Name != "" {
			what = "the old state of " + clip(e.Name)
		}
	} else if c.Kind == wire.ChangeProgram || c.Kind == wire.ChangePackage {
		err = r.begin() // their changes are known only afterward
	}
	if err == nil {
		return
	}

	for _, e := range r.entries[known:] {
		delete(r.latest, e.subject())
	}
	r.entries = r.entries[:known]
	r.trees = slices.DeleteFunc(r.trees, func(root string) bool { return r.latest[subject{wire.ChangeFile, root}] == nil })
	r.reported = slices.DeleteFunc(r.reported, func(change wire.Change) bool { return change.Name == clip(c.Name) })
	const format = "the task was stopped, because this run must remain undoable, and %s cannot be saved: %w"
	err = fmt.Errorf(format, what, err)
	r.refusal.Store(&err)
}

// markGap notes at once that an armed run's log lacks a change. If the agent crashes in the
// sub-task, neither an end frame nor the controller could tell the guard of the gap.
func (r *Recorder) markGap() {
	if r.scope.Armed && !r.mayRefuse {
		r.out.log.incomplete()
	}
}

// unsavedWarnings returns the warning about the changes that were made without their old state.
func (r *Recorder) unsavedWarnings() []string {
	i := slices.IndexFunc(r.entries, isUnsaved)
	switch {
	case i < 0:
		return nil
	case r.entries[i].Private:
		return []string{"Undo cannot reverse a task, because the old state was not saved."}
	}
	e := r.entries[i]
	return []string{clip(fmt.Sprintf("Undo cannot restore %s, because its old state was not saved: %s.", e.Name, e.unsaved))}
}
