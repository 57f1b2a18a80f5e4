package executor

import (
	"context"
	"fmt"
	"slices"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/pipeline"
	"volant/controller/server/revision"
	"volant/controller/server/runindex"
	"volant/controller/server/store"
)

// refuseRejected fails if the revision of a spec is rejected. Only a person may request such a one.
func refuseRejected(history revision.History, s model.RunSpec) error {
	r := history.Of(s)
	if r != nil && r.Status == revision.Rejected {
		return userError("The revision was rejected: request %d failed a gate or was undone.", r.Request)
	}
	return nil
}

// unproven says why a repair must not repeat a request, or returns "". A repair passes no gates, so
// the revision of a wave has to be released, or its rollout to have succeeded.
func unproven(ctx context.Context, db store.Reader, history revision.History, q *model.Request) (string, error) {
	r := history.Of(q.RunSpec)
	switch parent := q.Options.Parent; {
	case r != nil && r.Status == revision.Rejected:
		return fmt.Sprintf("The revision here was rejected: request %d failed a gate or was undone", r.Request), nil
	case r != nil && r.Status != revision.Candidate, parent == nil, parent.Kind != model.StageWave:
		return "", nil
	}
	state, err := db.PipelineState(ctx, q.Options.Parent.Pipeline)
	if state == model.PipelineSucceeded || err != nil {
		return "", err
	}
	return fmt.Sprintf("The revision here is of rollout %d, which has not succeeded", q.Options.Parent.Pipeline), nil
}

// appliedWaves returns the runs of a rollout's waves, the earliest first, and the sorted hosts on which they have succeeded.
func appliedWaves(p *model.Pipeline) (runs, hosts []string) {
	for _, s := range p.Stages {
		if s.Kind != model.StageWave || len(s.Attempts) == 0 {
			continue
		}
		for _, a := range s.Attempts {
			if a.Run != "" {
				runs = append(runs, a.Run)
			}
		}
		failed := slices.Sorted(slices.Values(s.Attempts[len(s.Attempts)-1].Failed))
		hosts = append(hosts, without(s.Hosts, failed)...)
	}
	slices.Sort(hosts)
	return runs, hosts
}

// gateHold returns the function that holds a job on the hosts of a rollout if an event fails its
// gate, or nil. An automatic undo adds its own holds.
func (e *Executor) gateHold(ctx context.Context, q *model.Request, p *model.Pipeline, event pipeline.Event) (func(*store.Tx) error, error) {
	if _, evaluated := event.(pipeline.Evaluated); !evaluated {
		return nil, nil
	}
	next, _ := pipeline.Next(p, event, e.Now())
	runs, hosts := appliedWaves(next)
	if next.State != model.PipelineHalted || len(runs) == 0 {
		return nil, nil
	}
	held, err := e.DB.Holds(ctx, q.Project, q.Job)
	for _, h := range held {
		if !h.ByGate() { // the wave has left these out
			hosts = without(hosts, h.Hosts)
		}
	}
	if err != nil || len(hosts) == 0 {
		return nil, err
	}
	h := &model.Hold{Project: q.Project, Job: q.Job, Hosts: hosts, Run: runs[0], Request: q.ID, User: model.HeldByGate}
	add, err := e.holdAtCommit(ctx, q, h)
	return func(tx *store.Tx) error {
		if err := add(tx); err != nil {
			return err
		}
		return runindex.FailGate(ctx, tx, *h, e.Now())
	}, err
}

// releaseGateHold ends the hold of a rollout whose failed gate has now passed or been skipped.
func releaseGateHold(ctx context.Context, tx *store.Tx, before, after *model.Pipeline, now time.Time) error {
	i := pipeline.Current(before)
	if i < 0 || len(before.Stages[i].Gates) == 0 || after.Stages[i].State != model.StageSucceeded {
		return nil
	}
	holds, err := tx.Holds(ctx, after.Project, after.Job)
	i = slices.IndexFunc(holds, func(h model.Hold) bool { return h.ByGate() && h.Request == after.ID })
	if i < 0 {
		return err
	}
	h := holds[i]
	if _, err := tx.ReleaseHosts(ctx, h, h.Hosts); err != nil {
		return err
	}
	runs, _ := appliedWaves(after)
	if err := runindex.PassGate(ctx, tx, h, runs, now); err != nil {
		return err
	}
	return auth.Audit(ctx, tx, "hold released", h.FullName(), "the rollout has continued: on "+hostList(h.Hosts))
}
