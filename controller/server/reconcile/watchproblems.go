package reconcile

import (
	"context"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/runindex"
	"volant/controller/server/store"
)

// readWatchProblems notes which hosts have lost their agents, have a change that no check has
// evaluated, or are unreachable.
func (e *evidence) readWatchProblems(ctx context.Context, db store.Reader, now time.Time) error {
	if !e.job.Watch.On {
		return nil
	}

	statuses, err := db.WatchProblems(ctx, e.project, e.job.Name)
	e.agentLost = map[string]time.Time{}
	e.unchecked = map[string]runindex.Cause{}
	e.unwatched = map[string]runindex.Cause{}
	for _, s := range statuses {
		if !s.AgentLost.IsZero() {
			e.agentLost[s.Host] = s.AgentLost
		}
		if s.Unchecked {
			e.unchecked[s.Host] = runindex.Cause{Text: causeUncheckedChange, Status: model.HostUnknown}
		}
		if staysUnreachable(s, e.results[s.Host], now) {
			e.unwatched[s.Host] = runindex.Cause{Text: causeUnwatched, Status: model.HostUnknown}
		}
	}
	return err
}

// staysUnreachable reports whether a host has failed to reconnect, and has had no run since.
func staysUnreachable(s model.WatchStatus, r store.HostResult, now time.Time) bool {
	if !s.Unreachable || r.Started.After(s.Updated) {
		return false
	}
	alreadyShown := r.Cause == causeUnwatched // another error text renews s.Updated
	return alreadyShown || now.Sub(s.Updated) >= reconnectWithin
}
