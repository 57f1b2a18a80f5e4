package rollouts

import (
	"context"
	"fmt"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/wire"
)

// refuseUnknownKept fails if an item to keep is in no wave of a rollout. After a typing error, an
// override would overwrite the item that the user meant. No stage can tell, since each has one run.
func (ro *Service) refuseUnknownKept(ctx context.Context, p *model.Pipeline, kept []string) error {
	unknown := slices.Clone(kept)
	for _, s := range p.Stages {
		for _, a := range s.Attempts {
			if len(unknown) == 0 || a.Run == "" {
				continue
			}
			items, err := ro.itemsOf(ctx, s, a.Run)
			if err != nil {
				return fmt.Errorf("looking for the items to keep in run %s: %w", a.Run, err)
			}
			unknown = slices.DeleteFunc(unknown, func(name string) bool {
				return slices.ContainsFunc(items, func(g *runindex.ChangeGroup) bool { return wire.Keeps([]string{name}, g.Change) })
			})
		}
	}
	if len(unknown) > 0 {
		return model.Errorf("The records of the rollout have no item %.100q to keep. Use its name as the changes of a wave or an undo list it.", unknown[0])
	}
	return nil
}

// itemsOf returns what the run of a stage has changed. For an undo, it returns the items that the
// hosts have reported, which include those that the record of a wave had no room for.
func (ro *Service) itemsOf(ctx context.Context, s model.Stage, run string) ([]*runindex.ChangeGroup, error) {
	if s.Kind == model.StageUndo {
		report, err := ro.History.Report(ctx, run)
		if err != nil {
			return nil, err
		}
		return runindex.UndoItems(report), nil
	}
	changes, err := ro.History.ChangesOf(ctx, run)
	if err != nil {
		return nil, err
	}
	return changes.Groups, nil
}
