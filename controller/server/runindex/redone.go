package runindex

import (
	"context"
	"slices"

	"volant/controller/record"
	"volant/controller/server/model"
)

// maxUndoDepth bounds a chain of undos of undos, since a record may come from elsewhere.
const maxUndoDepth = 20

// LaterReversals returns what later runs report about the reversal of a run, the oldest first, with
// Reversal.Redone.
func (h *History) LaterReversals(ctx context.Context, run string) ([]model.Reversal, error) {
	return h.laterReversals(ctx, run, maxUndoDepth)
}

func (h *History) laterReversals(ctx context.Context, run string, depth int) ([]model.Reversal, error) {
	list, err := h.Index.ReversalsOf(ctx, run)
	if err != nil || depth == 0 {
		return list, err
	}
	for i, v := range list {
		if v.Run == "" || !hasRestored(v) {
			continue
		}
		later, err := h.laterReversals(ctx, v.Run, depth-1)
		if err != nil {
			return nil, err
		}
		redone := map[string]bool{}
		for _, again := range slices.DeleteFunc(later, func(v model.Reversal) bool { return !hasRestored(v) }) {
			for _, host := range again.StandingHosts() {
				redone[host] = true
			}
		}
		list[i].Redone = slices.DeleteFunc(slices.Clone(v.Hosts), func(host string) bool { return !redone[host] })
	}
	return list, nil
}

// hasRestored reports whether a reversal is of an undo that has restored something.
func hasRestored(v model.Reversal) bool {
	restored := v.State == string(record.HostUndone) || v.State == string(record.HostPartlyUndone)
	return restored && !v.Check && !v.Lockout
}
