package runindex

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/store"
)

// RevertPlan makes those of some hosts In sync again that were so until a plan found pending
// changes, and nothing else, on them. It is for a plan whose revision was rejected before it
// reached them: they are as they were. A host with leftovers stays pending for those alone.
func RevertPlan(ctx context.Context, tx *store.Tx, plan string, hosts []string, now time.Time) error {
	run, err := tx.RunOwner(ctx, plan)
	if run == nil {
		return err
	}
	results, resultsErr := tx.HostResults(ctx, run.JobID)
	inSync, inSyncErr := tx.FirstStatusChange(ctx, plan, model.HostInSync, model.HostPending)
	withLeftovers, err := tx.FirstStatusChange(ctx, plan, model.HostPending, model.HostPending)
	if err := errors.Join(resultsErr, inSyncErr, err); err != nil {
		return err
	}

	wasInSync, hadOnlyLeftovers := parseRanges(inSync), parseRanges(withLeftovers)
	hosts = slices.DeleteFunc(slices.Clone(hosts), func(host string) bool {
		r := results[host]
		hasOtherCause := r.Cause != "" && !strings.HasPrefix(r.Cause, CauseLeftovers)
		onlyByPlan := r.Run == plan && r.Found() == model.HostPending && !hasOtherCause
		matchedRelease := wasInSync.has(int(r.Host)) || hadOnlyLeftovers.has(int(r.Host))
		return !onlyByPlan || !matchedRelease
	})
	x := &indexer{tx: tx, hosts: map[string]int64{}, run: &store.IndexedRun{Run: model.Run{Started: now, Finished: now}}}
	if err := x.setStatus(ctx, run, hosts, model.HostInSync, ""); err != nil {
		return err
	}

	reverted := map[string]store.HostResult{}
	leftovers := map[string]Cause{}
	for _, host := range hosts {
		if r := results[host]; r.Cause != "" {
			r.Status = model.HostInSync
			reverted[host] = r
			leftovers[host] = Cause{Text: r.Cause, Status: model.HostPending}
		}
	}
	return saveCauses(ctx, tx, run.JobID, reverted, leftovers, now)
}
