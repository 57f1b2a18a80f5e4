package reconcile

import (
	"context"
	"fmt"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/revision"
	"volant/controller/server/runindex"
	"volant/controller/server/store"
)

// The rollback of a rollout removes nothing that the released revision does not manage, and no run
// or check of that revision sees such leftovers. A later release may not manage them either, so
// they count until a user acknowledges their finding, or their own revision is released.

// maxRolledBack bounds the rollouts whose leftovers count.
const maxRolledBack = 100

// readLeftovers sets evidence.leftovers.
func (e *evidence) readLeftovers(ctx context.Context, db *store.DB, now time.Time) error {
	isRejected := func(r *revision.Revision) bool { return r.Status == revision.Rejected }
	if !slices.ContainsFunc(e.history.Revisions, isRejected) {
		return nil
	}

	e.leftovers = map[string]int64{}
	for _, state := range []model.PipelineState{model.PipelineRolledBack, model.PipelineFailed} {
		rollouts, err := db.Pipelines(ctx, model.PipelineQuery{Project: e.project, Job: e.job.Name, State: state, Limit: maxRolledBack})
		if err != nil {
			return err
		}
		for _, p := range rollouts {
			if err := e.addLeftovers(ctx, db, p, now); err != nil {
				return err
			}
		}
	}
	return nil
}

// addLeftovers adds the leftovers of a rollout to evidence.leftovers.
func (e *evidence) addLeftovers(ctx context.Context, db *store.DB, p *model.Pipeline, now time.Time) error {
	hosts := slices.DeleteFunc(slices.Clone(p.Leftovers), func(host string) bool {
		r, isPresent := e.results[host]
		return !isPresent || r.Rebuilt.After(p.Started)
	})
	if len(hosts) == 0 {
		return nil
	}
	q, err := db.Request(ctx, p.ID)
	if q == nil {
		return err
	}
	if r := e.history.ByID(revision.ID(q.RunSpec)); r == nil || r.Status != revision.Rejected {
		return nil
	}

	cleaned, err := dropAcknowledged(ctx, db, q.FullName(), p, now)
	for _, host := range model.Without(hosts, cleaned) {
		e.leftovers[host] = max(e.leftovers[host], p.ID)
	}
	return err
}

// dropAcknowledged returns the sorted hosts on which a user has acknowledged the leftovers of a
// rollout. It removes them from the stored rollout, because acknowledgments expire.
func dropAcknowledged(ctx context.Context, db *store.DB, job string, p *model.Pipeline, now time.Time) (hosts []string, _ error) {
	marks, err := runindex.Acknowledgments(ctx, db.Reader, job, now)
	for _, m := range marks {
		if m.Key.Task == leftoversText(p.ID) {
			hosts = append(hosts, m.Key.Hosts...)
		}
	}
	slices.Sort(hosts)

	next := *p
	next.Leftovers = model.Without(p.Leftovers, hosts)
	if err != nil || len(next.Leftovers) == len(p.Leftovers) {
		return hosts, err
	}
	return hosts, db.Update(ctx, func(tx *store.Tx) error { return tx.UpdatePipeline(ctx, p, &next) })
}

func leftoversText(rollout int64) string {
	return fmt.Sprintf("%s, which rollout %d names. Remove those that you do not want, and acknowledge this finding", runindex.CauseLeftovers, rollout)
}

// leftoversOf returns the cause of a host that keeps changes of a rollout, or zero.
func (e *evidence) leftoversOf(host string) runindex.Cause {
	rollout := e.leftovers[host]
	if rollout == 0 {
		return runindex.Cause{}
	}
	return runindex.Cause{Text: leftoversText(rollout), Status: model.HostPending}
}
