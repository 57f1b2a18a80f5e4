package runindex

import (
	"context"
	"errors"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/store"
)

// RevertPlan makes those of some hosts In sync again that were so until a plan found pending
// changes, and nothing else, on them. It is for a plan whose revision was rejected before it
// reached them: they are as they were.
func RevertPlan(ctx context.Context, tx *store.Tx, plan string, hosts []string, now time.Time) error {
	run, err := tx.RunOwner(ctx, plan)
	if run == nil {
		return err
	}
	results, resultsErr := tx.HostResults(ctx, run.JobID)
	members, err := tx.FirstStatusChange(ctx, plan, model.HostInSync, model.HostPending)
	if err := errors.Join(resultsErr, err); err != nil {
		return err
	}

	wasInSync := parseRanges(members)
	hosts = slices.DeleteFunc(slices.Clone(hosts), func(host string) bool {
		r := results[host]
		onlyByPlan := r.Run == plan && r.Status == model.HostPending && r.Cause == ""
		return !onlyByPlan || !wasInSync.has(int(r.Host))
	})
	x := &indexer{tx: tx, hosts: map[string]int64{}, run: &store.IndexedRun{Run: model.Run{Started: now, Finished: now}}}
	return x.setStatus(ctx, run, hosts, model.HostInSync, "")
}
