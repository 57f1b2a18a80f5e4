package server

import (
	"cmp"
	"context"
	"errors"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/work/pipeline"
	"volant/controller/server/work/queue"
	"volant/metrics"
)

// queueMetrics summarizes the open requests that the caller may view, in total and by PROJECT/JOB.
// It reads the database, so all servers that share one report the same.
func (s *Server) queueMetrics(ctx context.Context) (total metrics.Queue, byJob map[string]metrics.Queue, _ error) {
	open, err := s.db.OpenRequests(ctx)
	pause, pauseErr := s.db.Pause(ctx)
	if err != nil || pauseErr != nil {
		return total, nil, errors.Join(err, pauseErr)
	}
	byJob = map[string]metrics.Queue{}
	for _, q := range open {
		one, err := s.requestMetrics(ctx, q, pause)
		if err != nil {
			return total, nil, err
		}
		total = total.Plus(one)
		byJob[q.FullName()] = byJob[q.FullName()].Plus(one)
	}
	return total, byJob, nil
}

// requestMetrics returns what an open request adds to the metrics of the queue.
func (s *Server) requestMetrics(ctx context.Context, q *model.Request, pause *model.Pause) (metrics.Queue, error) {
	switch {
	case q.State == model.RequestQueued:
		one := metrics.Queue{Length: 1, Age: min(time.Since(q.Requested), time.Since(q.Approved))} // Approved may be zero
		conditions := s.services.Requests.Conditions(q)
		conditions.Pause = pause
		if queue.Admit(q, conditions).Wait == "" { // the conditions have no other runs
			one.Delay = one.Age
		}
		return one, nil
	case q.State == model.RequestAwaitingApproval:
		return metrics.Queue{Approvals: 1, ApprovalAge: time.Since(cmp.Or(q.AwaitingSince, q.Requested))}, nil
	case q.Pipeline == model.PipelineAwaitingApproval:
		p, err := s.db.Pipeline(ctx, q.ID)
		if err != nil || p == nil {
			return metrics.Queue{}, err
		}
		if i := pipeline.Current(p); i >= 0 && p.Stages[i].Kind == model.StageApproval && p.Stages[i].State == model.StageRunning { // it may have been decided since
			return metrics.Queue{Approvals: 1, ApprovalAge: time.Since(p.Stages[i].Started)}, nil
		}
	}
	return metrics.Queue{}, nil
}
