package requests

import (
	"context"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/runindex"
)

const olderServerWarning = "A server of 0.4.0 or older is up and starts runs. After a rollback, its schedules, pushes and alerts " +
	"apply the replaced change again with any later commit. After a restore, it does not wait for releases to be confirmed. Drain or upgrade it."

// Warnings returns what the requester of an open rollback, or of the undo of one, must know.
func (rb Rollbacks) Warnings(ctx context.Context, q *model.Request) (warnings []string, err error) {
	var text string
	switch {
	case !q.State.Open():
	case q.Options.RollsBack():
		text, err = rb.OlderServerWarning(ctx)
	case q.Options.Undo != nil:
		var undone *model.Request
		if undone, err = rb.DB.RequestOfRun(ctx, q.Options.Undo.Run); undone != nil {
			text = undone.Options.UndoWarning()
		}
	}
	if text == "" {
		return nil, err
	}
	return []string{text}, err
}

// OlderServerWarning returns a warning while a server that knows neither rollbacks nor restores may
// start runs, and otherwise "". Newer servers refuse or delay what a drained one requests.
func (rb Rollbacks) OlderServerWarning(ctx context.Context) (string, error) {
	if !rb.DB.Shared() {
		return "", nil
	}

	servers, err := rb.DB.Servers(ctx)
	if !slices.ContainsFunc(servers, startsRunsByOlderRules) {
		return "", err
	}
	return olderServerWarning, nil
}

func startsRunsByOlderRules(s model.Server) bool {
	return s.Up() && !s.Draining && runindex.PredatesInputs(s.Release)
}
