package server

import (
	"context"

	"volant/metrics"
)

// addJobPipelines adds the pipelines of the jobs that the caller may view.
func (s *Server) addJobPipelines(ctx context.Context, state *metrics.ServerState) error {
	state.JobPipelines, state.JobStages, state.JobGates = map[metrics.JobCount]int{}, map[metrics.JobCount]int{}, map[metrics.JobCount]int{}
	counts, err := s.db.PipelineCounts(ctx)
	if err != nil {
		return err
	}
	for _, c := range counts {
		state.JobPipelines[metrics.JobCount{Job: c.Job, State: string(c.State)}] = c.Count
	}
	latest, err := s.db.LatestPipelines(ctx)
	for job, p := range latest {
		if p, err = s.db.Pipeline(ctx, p.ID); p == nil || err != nil {
			return err
		}
		for _, stage := range p.Stages {
			state.JobStages[metrics.JobCount{Job: job, State: string(stage.State)}]++
			for _, g := range stage.Gates {
				state.JobGates[metrics.JobCount{Job: job, State: string(g.Verdict), Gate: g.Name}]++
			}
		}
	}
	return err
}
