package sample

import (
	"context"
	"fmt"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// Rollout returns a rollout that has halted in wave number at, where its gate failed. Each wave has size hosts.
func Rollout(project, job string, waves, size, at int) *model.Pipeline {
	start := time.Now().Add(-time.Duration(at+1) * 10 * time.Minute).Truncate(time.Second)
	p := &model.Pipeline{
		Project: project, Job: job, Kind: model.PipelineRollout, State: model.PipelineHalted, Started: start, Gated: true,
		Message: fmt.Sprintf(`The gate "error rate" failed after Wave %d.`, at),
	}
	for n := 1; n <= waves; n++ {
		s := model.Stage{Kind: model.StageWave, Name: fmt.Sprint("Wave ", n), State: model.StageNotStarted}
		for i := range size {
			s.Hosts = append(s.Hosts, fmt.Sprint("web", (n-1)*size+i+1))
		}
		if n <= at {
			s.State, s.Attempts = model.StageSucceeded, []model.Attempt{{Request: 1}}
			s.Started = start.Add(time.Duration(n-1) * 10 * time.Minute)
			s.Finished = s.Started.Add(40 * time.Second)
			s.Gates = []model.GateResult{errorRate(s, n == at)}
			if n == at {
				s.State = model.StageFailed
			}
		}
		p.Stages = append(p.Stages, s)
	}
	return p
}

func errorRate(s model.Stage, rising bool) model.GateResult {
	g := model.GateResult{
		Gate: model.Gate{Name: "error rate", Query: `instance:errors:ratio5m{job="nginx"}`, HostLabel: "instance", Max: new(0.01)},
		Time: s.Started.Add(9 * time.Minute), Verdict: model.GatePassed, Values: []model.HostValue{{Host: s.Hosts[0], Value: 0.003}},
	}
	for i := range 60 {
		value := 0.001 + 0.0005*float64(i*7%5)
		if rising && i > 30 {
			value += 0.0007 * float64(i-30)
		}
		g.Chart = append(g.Chart, model.ChartPoint{Time: g.Time.Add(time.Duration(i-59) * 15 * time.Second), Wave: &value, Others: new(0.001)})
	}
	if rising {
		g.Verdict, g.Message, g.Values[0].Value = model.GateFailed, s.Hosts[0]+" has 0.024, and the maximum is 0.01.", 0.024
	}
	return g
}

// AddPipeline stores a pipeline and a request for it, and sets its ID.
func AddPipeline(ctx context.Context, db *store.DB, p *model.Pipeline, spec model.RunSpec) error {
	spec.Project, spec.Job, spec.Options.Check = p.Project, p.Job, spec.Options.Check || p.Check
	return db.Update(ctx, func(tx *store.Tx) error {
		q := &model.Request{RunSpec: spec, State: model.RequestFailed, Cause: model.CausePipelineFailed, Requested: p.Started, Attempt: 1}
		if err := tx.AddRequest(ctx, q); err != nil {
			return err
		}
		p.ID = q.ID
		if p.State.Open() {
			running := *q
			running.State, running.Cause, running.Delegated = model.RequestRunning, "", true
			if err := tx.UpdateRequest(ctx, q, &running); err != nil {
				return err
			}
		}
		return tx.UpdatePipeline(ctx, nil, p)
	})
}
