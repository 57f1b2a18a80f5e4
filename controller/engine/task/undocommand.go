package task

import (
	"cmp"

	"volant/controller/change"
	"volant/controller/change/plan"
	"volant/controller/change/plan/redact"
	"volant/internal/py/value"
)

// describeCommand adds to the ending of an item what undo needs to know about the program that it
// ran. The command is examined only on demand, which a converged run never makes.
func describeCommand(it *item, end *change.Ending) {
	if it.args.Dict == nil || it.raw == nil {
		return
	}

	ran := &plan.Item{Task: it.Task, Module: it.resolved, Args: it.args.Dict}
	raw := it.raw
	environment := it.keywords.environment
	resultRecorded := end.Changed || end.Failed

	end.Silenced = it.changes.reported && ran.Silenced()
	end.Command = func() (string, bool) {
		ran.Environment = value.NewDict(len(environment))
		for _, variable := range environment {
			ran.Environment.Set(variable.Name, variable.Value)
		}

		// A rendered line may hold secrets that nothing masks. It is used only where the record has
		// it anyway, in the result.
		written := &plan.Item{Task: ran.Task, Module: ran.Module, Args: raw}
		line := cmp.Or(written.CommandLine(), written.ModuleLine())
		if resultRecorded && !redact.ReadsSecret(line) {
			line = cmp.Or(ran.CommandLine(), ran.ModuleLine())
		}
		return line, ran.LeavesNothingToUndo()
	}
}
