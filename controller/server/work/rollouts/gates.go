package rollouts

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/pipeline"
	"volant/controller/server/work/pipeline/promgate"
	"volant/internal/panics"
)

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
		hosts = append(hosts, pipeline.Applied(p, s)...)
	}
	slices.Sort(hosts)
	return runs, hosts
}

// gateHold returns the function that holds a job on the hosts of a rollout if an event fails its
// gate, or nil. An automatic undo adds its own holds, and a rollback needs none.
func (ro *Service) gateHold(ctx context.Context, q *model.Request, p *model.Pipeline, event pipeline.Event) (func(*store.Tx) error, error) {
	_, evaluated := event.(pipeline.Evaluated)
	ended, _ := event.(pipeline.Ended)
	if confirmed, ok := event.(pipeline.Confirmed); ok {
		ended = confirmed.Ended
	}
	if !evaluated && len(ended.Health.Unhealthy) == 0 {
		return nil, nil
	}

	next, _ := pipeline.Next(p, event, ro.Now())
	runs, hosts := appliedWaves(next)
	hosts = sortedSet(slices.Concat(hosts, notPassed(next)))
	if next.State != model.PipelineHalted || !revision.FailedGate(next) || len(runs) == 0 {
		return nil, nil
	}

	held, err := ro.DB.Holds(ctx, q.Project, q.Job)
	for _, h := range held {
		if !h.ByGate() { // the wave has left these out
			hosts = model.Without(hosts, h.Hosts)
		}
	}
	if err != nil || len(hosts) == 0 {
		return nil, err
	}

	h := &model.Hold{Project: q.Project, Job: q.Job, Hosts: hosts, Run: runs[0], Request: q.ID, User: model.HeldByGate}
	add, err := ro.Holds.HoldAtCommit(ctx, q, h)
	return func(tx *store.Tx) error {
		if err := add(tx); err != nil {
			return err
		}
		return runindex.FailGate(ctx, tx, withoutFailedRuns(*h, next), ro.Now())
	}, err
}

// notPassed returns the sorted hosts that have the revision of a rollout, but have not passed the
// baseline or verify in their wave.
func notPassed(p *model.Pipeline) (hosts []string) {
	for _, s := range p.Stages {
		hosts = slices.Concat(hosts, s.Unhealthy, s.Unverified, s.Skipped)
	}
	return sortedSet(hosts)
}

// withoutFailedRuns returns a hold without the hosts of notPassed. Their own run has failed, and
// its status and finding stay whatever becomes of the gate.
func withoutFailedRuns(h model.Hold, p *model.Pipeline) model.Hold {
	h.Hosts = model.Without(h.Hosts, notPassed(p))
	return h
}

// releaseGateHold ends the hold of a rollout whose failed gate has now passed or been skipped.
func releaseGateHold(ctx context.Context, tx *store.Tx, before, after *model.Pipeline, now time.Time) error {
	if !revision.FailedGate(before) || revision.FailedGate(after) {
		return nil
	}
	if err := runindex.PassGate(ctx, tx, after, now); err != nil {
		return err
	}

	holds, err := tx.Holds(ctx, after.Project, after.Job)
	i := slices.IndexFunc(holds, func(h model.Hold) bool { return h.ByGate() && h.Request == after.ID })
	if i < 0 {
		return err
	}

	h := holds[i]
	if _, err := tx.ReleaseHosts(ctx, h, h.Hosts); err != nil {
		return err
	}
	return auth.Audit(ctx, tx, "hold released", h.FullName(), "the rollout has continued: on "+model.HostList(h.Hosts))
}

// releaseForRollback ends the hold of a rollout's failed gate on the hosts of its rollback stage,
// whose run would leave them out.
func releaseForRollback(ctx context.Context, tx *store.Tx, p *model.Pipeline, s model.Stage) error {
	if s.Kind != model.StageRollback {
		return nil
	}

	holds, err := tx.Holds(ctx, p.Project, p.Job)
	i := slices.IndexFunc(holds, func(h model.Hold) bool { return h.ByGate() && h.Request == p.ID })
	if i < 0 {
		return err
	}
	released, err := tx.ReleaseHosts(ctx, holds[i], pipeline.Hosts(s))
	if len(released) == 0 || err != nil {
		return err
	}
	return auth.Audit(ctx, tx, "hold released", holds[i].FullName(), "the earlier release is applied: on "+model.HostList(released))
}

// evaluateGates stores the verdicts on a wave. It looks for departures first, because Prometheus
// keeps the series of a host that is gone for a while.
func (ro *Service) evaluateGates(ctx context.Context, q *model.Request, p *model.Pipeline, wave int) (*model.Pipeline, error) {
	departed, pr, err := ro.findDepartures(ctx, q, p, wave)
	if err != nil {
		return nil, err
	}
	e := ro.judge(ctx, q, p, wave, departed)
	if lacksOnlyHosts(e) {
		late, err := ro.findLateDepartures(ctx, q, p, wave, pr)
		if err != nil {
			return nil, err
		}
		if !maps.EqualFunc(departed, late, slices.Equal) {
			e = ro.judge(ctx, q, p, wave, late)
		}
	}
	return ro.StoreEvent(ctx, q, p, e)
}

// lacksOnlyHosts reports whether hosts were lost or had no series, and no query has failed.
func lacksOnlyHosts(e pipeline.Evaluated) bool {
	lacks := len(e.Lost) > 0
	for _, r := range e.Results {
		failed := r.Verdict == model.GateFailed
		if failed && r.Query != "" {
			return false
		}
		lacks = lacks || failed || len(r.Missing) > 0
	}
	return lacks
}

// judge evaluates all gates for a wave. Lost hosts are left out of the queries: they may turn out
// to have departed, and the failure of a query would stay.
func (ro *Service) judge(ctx context.Context, q *model.Request, p *model.Pipeline, wave int, departed pipeline.Departures) pipeline.Evaluated {
	p = pipeline.WithDepartures(p, departed)
	s := p.Stages[wave]
	hosts := pipeline.Judged(p, wave)

	var e pipeline.Evaluated
	if len(hosts) > 0 && p.Converges && pipeline.BakeOf(p, s) > 0 {
		var lost []string
		e, lost = ro.checkPresence(ctx, q, p, model.Without(hosts, pipeline.FailedHosts(s)))
		hosts = model.Without(hosts, lost)
	}
	e.Departed = departed
	if len(hosts) > 0 {
		e.Results = slices.Concat(ro.query(ctx, q, s, hosts), e.Results, ro.checkPackages(ctx, q, p, wave, hosts), ro.checkBaseline(ctx, q, p, wave, hosts))
	}
	return e
}

// query runs the queries of all gates for some hosts, after a wave.
func (ro *Service) query(ctx context.Context, q *model.Request, s model.Stage, hosts []string) []model.GateResult {
	config := promgate.Config{Settings: ro.Settings.Current(), Secret: ro.Projects.OwnSecret}
	gates := q.Definition.Rollout.Gates
	results := make([]model.GateResult, len(gates))
	addresses := sync.OnceValue(func() map[string]string { return ro.addresses(ctx, q) })
	all := panics.Group{Log: ro.Log}
	for i, g := range gates {
		results[i] = model.GateResult{Gate: g, Time: ro.Now(), Verdict: model.GateInconclusive, Message: "The evaluation failed; see the server's log."} // stays after a panic
		all.Go(func() {
			r := ro.Evaluate(ctx, config, q.Project, g, hosts, s.Started, s.Finished)
			// The label may have addresses instead of names. They cost a listing of the inventory.
			c := config
			if r.Verdict == model.GateInconclusive && len(r.Missing) > 0 && len(addresses()) > 0 {
				c.Addresses = addresses()
				r = ro.Evaluate(ctx, c, q.Project, g, hosts, s.Started, s.Finished)
			}
			results[i] = r
		})
	}
	all.Wait()
	return results
}

// checkPresence is the gate that a job with converge has after each bake time. Hosts of the wave that
// do not answer then have failed: the change may be the cause, and convergence would spread it.
func (ro *Service) checkPresence(ctx context.Context, q *model.Request, p *model.Pipeline, hosts []string) (e pipeline.Evaluated, lost []string) {
	var reachable []string
	var err error
	if len(hosts) > 0 {
		wave := *q
		wave.Options.Hosts = hosts
		reachable, err = ro.Reachable(ctx, probeOf(&wave))
	}

	r := model.GateResult{Gate: model.Gate{Name: "hosts are reachable"}, Time: ro.Now(), Verdict: model.GatePassed}
	lost = slices.Sorted(slices.Values(model.Without(hosts, reachable)))
	allLost := len(lost) == len(hosts)

	switch {
	case err != nil:
		lost = nil
		r.Verdict = model.GateInconclusive
		r.Message = "The hosts cannot be checked. " + err.Error()
	case len(hosts) == 0:
		r.Verdict, r.Message = model.GateUnchecked, noHostToCheck
	case len(lost) == 0:
	case allLost || pipeline.Failures(p)+len(lost) > p.MaxFailures:
		r.Verdict = model.GateFailed
		r.Message = "Lost during the bake time: " + model.HostList(lost) + "."
	default:
		e.Lost = lost
		r.Message = "Lost during the bake time, within max_failures: " + model.HostList(lost) + "."
	}
	e.Results = []model.GateResult{r}
	return e, lost
}
