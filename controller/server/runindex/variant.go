package runindex

import (
	"fmt"
	"maps"

	"volant/controller/server/model"
	"volant/controller/server/store"
)

// A run with a record.Variant does not stand for its job. It never marks a host as in sync, never
// replaces findings, and is no baseline for drift.

// variantRun returns the row of the table runs. Baselines and previous runs are looked up by
// inventory, so a variant gets one of its own.
func (x *indexer) variantRun() *store.IndexedRun {
	run := *x.run
	if v := x.report.Variant; !v.IsZero() {
		run.Inventory += " " + store.Digest(fmt.Sprintf("%q", v))
	}
	if run.Undo {
		run.Inventory += " " + undoCommand + " " + run.ID
	}
	return &run
}

// keepWorsened leaves of a variant's results only those of hosts that it shows to be no longer in sync.
func (x *indexer) keepWorsened() {
	maps.DeleteFunc(x.results, func(_ string, result *store.HostJob) bool {
		return x.before[result.Host].Status != model.HostInSync || result.Status == model.HostInSync || result.Status == model.HostUnknown
	})
}
