package dispatch

import (
	"context"
	"errors"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/model"
)

// recentFailedRequests is how many requests FailedJobs examines.
const recentFailedRequests = 25

// FailedJob is a job with what has failed last. Exactly one of the pointers is set.
type FailedJob struct {
	Name     string
	Request  *model.Request // it did not start
	Pipeline *model.Pipeline
	Run      *model.Run
}

// FailedJobs returns the visible jobs whose last request, pipeline or run failed without a finding,
// as after a syntax error. Their hosts may still count as in sync. It omits the jobs in known.
func (s *Services) FailedJobs(ctx context.Context, known []model.Failure) (list []FailedJob, _ error) {
	runs, runsErr := s.History.Index.LatestRuns(ctx)
	pipelines, pipelinesErr := s.DB.LatestPipelines(ctx)
	failed, failedErr := s.DB.Requests(ctx, model.RequestQuery{State: model.RequestFailed, Limit: recentFailedRequests})
	notStarted := map[string]*model.Request{}
	for _, q := range slices.Backward(failed) {
		last := runs[q.FullName()]
		ranSince := last != nil && last.Started.After(q.Requested)
		if failedToStart(q) && !ranSince {
			notStarted[q.FullName()] = q
		}
	}
	listed := map[string]bool{}
	for _, failure := range known {
		listed[failure.Project+"/"+failure.Job] = true
	}

	for _, project := range s.Projects.Visible(ctx) {
		for _, job := range project.Jobs {
			name := project.Name + "/" + job.Name
			run, q := runs[name], notStarted[name]
			switch pipeline := model.LeadingPipeline(pipelines[name], run); {
			case job.Adhoc != nil, listed[name]:
			case q != nil:
				list = append(list, FailedJob{Name: name, Request: q})
			case pipeline != nil:
				if endedInFailure(pipeline) {
					list = append(list, FailedJob{Name: name, Pipeline: pipeline})
				}
			case run != nil && failedWithoutFinding(run):
				list = append(list, FailedJob{Name: name, Run: run})
			}
		}
	}
	return list, errors.Join(runsErr, pipelinesErr, failedErr)
}

func failedToStart(q *model.Request) bool {
	refused := slices.Contains([]model.Cause{model.CauseRejected, model.CauseNotAdmitted, model.CauseHeld}, q.Cause)
	started := q.Run != "" || q.Pipeline != ""
	return !started && !refused
}

func endedInFailure(p *model.Pipeline) bool {
	failed := []model.PipelineState{model.PipelineFailed, model.PipelineRolledBack, model.PipelinePartlyUndone}
	return !p.State.Open() && slices.Contains(failed, p.State)
}

func failedWithoutFinding(run *model.Run) bool {
	failed := []record.State{record.StateFailed, record.StateSomeFailed, record.StateNoHosts, record.StateInterrupted}
	return slices.Contains(failed, run.State) && run.Failed+run.Unreachable == 0
}
