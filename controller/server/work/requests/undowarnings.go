package requests

import (
	"context"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
)

// UndoWarnings returns the warnings for the options of an undo or its preview. It omits the names
// of other jobs, which the requester may be unable to see.
func (rb Rollbacks) UndoWarnings(ctx context.Context, o model.Options) (warnings []string, _ error) {
	undone, err := rb.DB.RequestOfRun(ctx, o.Undo.Run)
	if undone == nil {
		return nil, err
	}
	if text := undone.Options.UndoWarning(); text != "" {
		warnings = append(warnings, text)
	}
	project := rb.Projects.Get(undone.Project)
	if project == nil || o.Undo.Revert {
		return warnings, nil
	}

	rotated, err := rb.History.RotatedSecrets(ctx, undone.FullName(), o.Undo.Run, o.Hosts)
	for _, name := range rotated {
		shares := func(j *jobs.Job) bool { return j.Name != undone.Job && slices.Contains(j.SecretNames(), name) }
		if slices.ContainsFunc(project.Jobs, shares) {
			warnings = append(warnings, "This undo puts back an earlier value of the secret "+name+", which another job uses too, "+
				"so the jobs may not work together. To go back in all of them, set the earlier value again instead.")
		}
	}
	return warnings, err
}
