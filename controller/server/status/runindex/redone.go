package runindex

import (
	"context"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// maxUndoDepth bounds a chain of undos of undos, since a record may come from elsewhere.
const maxUndoDepth = 20

// LaterReversals returns what later runs report about the reversal of a run, the oldest first, with
// Reversal.Redone.
func (h *History) LaterReversals(ctx context.Context, run string) ([]model.Reversal, error) {
	return laterReversals(ctx, h.db.Reader, run, maxUndoDepth)
}

func laterReversals(ctx context.Context, db store.Reader, run string, depth int) ([]model.Reversal, error) {
	list, err := db.ReversalsOf(ctx, run)
	if err != nil || depth == 0 {
		return list, err
	}
	for i, v := range list {
		if v.Run == "" || !hasRestored(v) {
			continue
		}
		later, err := laterReversals(ctx, db, v.Run, depth-1)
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

// noteRedone stores in the pipeline of an undone run whether one of its undos was itself undone.
// v is a reversal that this run reports.
func (x *indexer) noteRedone(ctx context.Context, v model.Reversal) error {
	if !hasRestored(v) {
		return nil
	}
	original, err := x.originalRun(ctx, v.Target)
	if err != nil {
		return err
	}
	q, err := x.tx.RequestOfRun(ctx, original)
	if q == nil || q.Options.Parent == nil {
		return err
	}
	p, err := x.tx.Pipeline(model.Unrestricted(ctx), q.Options.Parent.Pipeline)
	if p == nil || (original == v.Target && !p.UndoReversed) {
		return err
	}

	next := *p
	if next.UndoReversed, err = hasRedoneStage(ctx, x.tx.Reader, p); err != nil || next.UndoReversed == p.UndoReversed {
		return err
	}
	return x.tx.UpdatePipeline(ctx, p, &next)
}

// hasRedoneStage reports whether the undo of one of a pipeline's runs stands reversed on a host.
func hasRedoneStage(ctx context.Context, db store.Reader, p *model.Pipeline) (bool, error) {
	for _, s := range p.Stages {
		for _, a := range s.Attempts {
			if s.OfUndo || a.Run == "" {
				continue
			}
			list, err := laterReversals(ctx, db, a.Run, maxUndoDepth)
			if err != nil {
				return false, err
			}
			var redone []string
			for _, v := range list { // a later undo of the run may have removed its changes again
				if v.State == string(record.HostUndone) && !v.Check {
					redone = model.Without(redone, slices.Sorted(slices.Values(v.Hosts)))
				}
				redone = append(redone, v.Redone...)
			}
			if len(redone) > 0 {
				return true, nil
			}
		}
	}
	return false, nil
}
