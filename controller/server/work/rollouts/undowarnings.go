package rollouts

import (
	"context"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/work/pipeline"
)

// UndoWarnings says what the undo of a pipeline would do that its waves do not show.
func (ro *Service) UndoWarnings(ctx context.Context, p *model.Pipeline) (warnings []string, _ error) {
	q, err := ro.Requests.Request(ctx, p.ID)
	if err != nil {
		return nil, err
	}
	if text := q.Options.UndoWarning(); text != "" {
		warnings = append(warnings, text)
	}

	follows := q.Converges() && len(q.Definition.Converge.Follow) > 0
	if !follows || !pipeline.HasReleased(p) {
		return warnings, nil
	}
	later, err := ro.laterRuns(ctx, q)
	appliedInputs := func(r *model.Request) bool { return r.Options.Converge != nil && r.Options.Converge.Inputs }
	if slices.ContainsFunc(later, appliedInputs) {
		warnings = append(warnings, pipeline.UndoesInputs)
	}
	return warnings, err
}
