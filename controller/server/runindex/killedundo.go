package runindex

import (
	"context"
	"errors"
	"slices"

	"volant/controller/record"
	"volant/controller/server/model"
)

const killedUndoFinding = "An undo was killed, and may have changed the host. Repeat it, or check the job"

// markKilledUndo makes the hosts of a killed undo Unknown if they were in sync. Its record lacks
// the results of the hosts that it was changing.
func (x *indexer) markKilledUndo(ctx context.Context) error {
	project, job := x.serverJob()
	wasKilled := x.report.End == nil && x.run.State != record.StateRunning
	if job == "" || !x.run.Undo || x.run.Check || !wasKilled {
		return nil
	}

	results, resultsErr := x.tx.HostResults(ctx, x.run.JobID)
	holds, err := x.tx.Holds(ctx, project, job)
	if err := errors.Join(resultsErr, err); err != nil {
		return err
	}
	held := model.HoldsByHost(slices.DeleteFunc(holds, func(h model.Hold) bool { return h.Request != x.run.Request }))

	var hosts []string
	for host, r := range results {
		wasInUndo := held[host] != nil || r.Cause == CauseUndoing // a commit may end the hold
		isIndexedAgain := r.Run == x.run.ID && r.Status == model.HostUnknown
		if (wasInUndo && r.Found() == model.HostInSync) || isIndexedAgain {
			hosts = append(hosts, host)
		}
	}
	slices.Sort(hosts)
	return x.setStatus(ctx, x.run, hosts, model.HostUnknown, killedUndoFinding)
}
