package requests

import (
	"fmt"
	"slices"

	"volant/controller/change"
	"volant/controller/report/record"
	"volant/wire"
)

// UnrecordedChanges stands for the changes of a run that does not list them.
const UnrecordedChanges = "changes that were not recorded"

// Unrestored returns the sorted names of what some steps have changed on a host, and later ones
// have not.
func Unrestored(changed, restored []change.Step) (names []string) {
	touched := EffectsOf(restored)
	edits := editsOf(changed)
	for name, later := range editsOf(restored) {
		if earlier := edits[name]; earlier != nil && !later.reverse(earlier) {
			delete(touched, name)
		}
	}

	for name, lasts := range EffectsOf(changed) {
		if _, isRestored := touched[name]; lasts && !isRestored {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// EffectsOf names what the steps on a host have changed. The value is false for what they have
// created and removed again. A task stands for those of its changes that are unknown.
func EffectsOf(steps []change.Step) map[string]bool {
	lasts := map[string]bool{}
	existed := map[string]bool{}
	for _, step := range steps {
		ofTask := fmt.Sprintf("the changes of the task %.200s", record.Cell(step.Task))
		if step.NotUndoable != "" || step.Omitted > 0 {
			lasts[ofTask] = true
		}

		for _, c := range step.Changes {
			onlyReads := c.Kind == wire.ChangeProgram && step.ReadsOnly
			switch {
			case onlyReads, c.Kind == wire.ChangeRestart, c.Kind == wire.ChangeReload, c.Kind == wire.ChangeExternal:
			case c.Kind == wire.ChangeProgram, c.Name == "":
				lasts[ofTask] = true
			default:
				name := effectName(c)
				if _, known := existed[name]; !known {
					existed[name] = c.Before != "" || c.After == ""
				}
				lasts[name] = existed[name] || c.After != ""
			}
		}
	}
	return lasts
}

func effectName(c wire.Change) string { return fmt.Sprintf("%s %.200s", c.Kind, record.Cell(c.Name)) }
