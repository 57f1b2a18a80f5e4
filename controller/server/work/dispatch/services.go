package dispatch

import (
	"context"
	"crypto/rand"

	"volant/controller/server/cluster"
	"volant/controller/server/status/reconcile"
	"volant/controller/server/status/runindex"
	"volant/controller/server/status/updates"
	"volant/controller/server/status/watch"
	"volant/controller/server/work/alerts"
	"volant/controller/server/work/core"
	"volant/controller/server/work/executor"
	"volant/controller/server/work/holds"
	"volant/controller/server/work/pipeline/promgate"
	"volant/controller/server/work/remote"
	"volant/controller/server/work/requests"
	"volant/controller/server/work/review"
	"volant/controller/server/work/rollouts"
)

// Services are the parts of a server that request, start and follow runs.
type Services struct {
	*core.Env
	Alerts     *alerts.Service
	Executor   *executor.Executor
	Holds      *holds.Service
	Queue      *Queue
	Reconciler *reconcile.Service
	Remote     *remote.Service
	Requests   *requests.Service
	Reviews    *review.Service
	Rollouts   *rollouts.Service
	Updates    *updates.Service
	Watch      *watch.JobService
}

// NewServices returns the services, which start nothing until Run is called.
func NewServices(env *core.Env) (s *Services, err error) {
	env.Work.Log = env.Log
	env.Stopped = make(chan struct{})
	s = &Services{Env: env, Executor: &executor.Executor{Env: env, System: executor.Linux{Env: env}}}
	s.Requests = &requests.Service{Env: env, Executor: s.Executor, Sealer: env.Cluster.Sealer}
	s.Holds = &holds.Service{Env: env, Requests: s.Requests}
	s.Remote = remote.New(s.Requests)
	s.Alerts = &alerts.Service{Env: env, Requests: s.Requests, Inventory: s.Remote.Inventory}
	s.Rollouts = &rollouts.Service{Env: env, Executor: s.Executor, Requests: s.Requests, Holds: s.Holds, Evaluate: promgate.Evaluate, Reachable: s.Requests.ReachableHosts}
	s.Rollouts.Inventory = s.Requests.InventoryHosts
	s.Reviews = &review.Service{Env: env, Requests: s.Requests, Rollouts: s.Rollouts}
	s.Reconciler = reconcile.New(s.Requests)
	env.History.Advise.Store(new(runindex.Adviser(s.Reconciler.Advise)))
	s.Updates = &updates.Service{DB: env.DB, Projects: env.Projects}
	s.Watch = &watch.JobService{Env: env, Executor: s.Executor, Requests: s.Requests, Reconciler: s.Reconciler}
	s.Queue = &Queue{Env: env, Executor: s.Executor, Requests: s.Requests, Holds: s.Holds, Rollouts: s.Rollouts, Reconciler: s.Reconciler, tasks: tasks{}}
	if s.Requests.Sealer == nil { // a single server: the key exists only in this process
		s.Requests.Sealer, err = cluster.NewSealer([]byte(rand.Text()))
	}
	return s, err
}

// Run runs the loops of the services until ctx is canceled. Runs continue after that.
func (s *Services) Run(ctx context.Context) error {
	if err := s.Requests.CompleteSpecs(ctx); err != nil && ctx.Err() == nil {
		s.Log.Error("Converting the requests of an earlier release failed", "error", err)
	}

	s.Work.Go(func() { s.Loop(ctx, "Processing the queue of runs", s.Queue.pass) })
	s.Work.Go(func() { s.Loop(ctx, "Releasing holds", s.Holds.Pass) })
	s.Work.Go(func() { s.Loop(ctx, "Advancing a pipeline", s.Rollouts.Pass) })
	s.Work.Go(func() { s.Loop(ctx, "Converging hosts and remediating drift", s.Reconciler.Pass) })
	s.Work.Go(func() { s.Reconciler.WatchReturns(ctx) })
	s.Work.Go(func() { s.Reconciler.WatchSecrets(ctx) })
	s.Remote.Run(ctx)
	close(s.Stopped)
	s.Work.Wait()
	return nil
}
