// Package core provides what the services of the server share: their dependencies, the service
// loop, and panic handling.
//
// The services embed one [Env]. [Env.Loop] calls a service's pass after every change: [Env.Wake]
// wakes the loops of this server, and [Env.Changed] those of all servers. [ForRequest] turns a
// panic into an error, so that one request cannot stop the others. [Local] holds what only this
// server knows about a request, and is lost in a restart.
//
// The package imports none of the services that embed Env. Package dispatch connects them.
package core

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"sync/atomic"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/cluster"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
	"volant/controller/server/setup/settings"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/live"
	"volant/internal/panics"
)

// Env holds the dependencies that the services share. It must not be copied.
type Env struct {
	Address  string // of the pages, without a final slash
	Dir      string // the data directory
	Program  string // volant
	Version  string // the release of Program
	DB       *store.DB
	Cluster  *cluster.Member
	History  *runindex.History
	Live     *live.Watcher
	Access   *auth.Access
	Settings *settings.Settings
	Log      *slog.Logger
	Projects *projects.Manager
	Now      func() time.Time
	// PipelineChanged is optional. It is called in the transaction in which a pipeline starts (before
	// is nil), changes its state, or goes from one approval to the next.
	PipelineChanged func(ctx context.Context, tx *store.Tx, before, after *model.Pipeline) error
	// RemediationStopped is optional. It is called in the transaction in which remediation stops on some
	// hosts or, without hosts, for a job.
	RemediationStopped func(ctx context.Context, tx *store.Tx, project, job string, hosts []string, reason string) error
	// ConvergenceStopped is optional. It is called in the transaction in which failures on hosts stop the convergence of a job.
	ConvergenceStopped func(ctx context.Context, tx *store.Tx, project, job string, hosts []string, reason string) error
	// Converged is optional. One server calls it for each host that has converged. took starts at model.Convergence.Since.
	Converged func(project, job string, took time.Duration, isNew bool)
	// Connected is optional. It returns the enrolled hosts that are connected to any server, and since when.
	// It never modifies a map that it has returned, and neither may callers.
	Connected func() map[string]time.Time
	// AgentServers is optional. It returns the ID of the server that each enrolled host is
	// connected to, or nil if there is only one server.
	AgentServers func() map[string]string
	// AgentsMoving is optional. It reports whether the agent of one of the hosts is on its way from
	// a lost server to another.
	AgentsMoving func(hosts []string) bool
	// AlertsRefused is optional. It is called in the transaction that stores the refusal.
	AlertsRefused func(ctx context.Context, tx *store.Tx, project, job, why string, hosts []string) error

	// Inventories counts how often this server has written the files behind volant.enrolled.
	Inventories atomic.Uint64

	// Work has the background tasks of all services.
	Work    panics.Group
	Stopped chan struct{} // closed when the server stops, for tasks that outlive the context of their caller
	wakeups runindex.Counter

	enrolled enrolledCopy
}

// CurrentJob returns the project of a request as it is now, and its job.
func (e *Env) CurrentJob(q *model.Request) (*projects.Project, *jobs.Job, error) {
	p := e.Projects.Get(q.Project)
	j, err := p.Job(q.Job)
	return p, j, err
}

// StoredPlan returns the plan that a request is held to, or has made. Without one, the error is a model.NotFoundError.
func (e *Env) StoredPlan(ctx context.Context, q *model.Request) (*runindex.RunPlan, error) {
	run, held := q.Run, q.Options.Plan
	if held != nil {
		run = held.Run
	} else if !q.Options.MakesPlan() || run == "" {
		return nil, model.NotFoundError(fmt.Sprintf("Request %d has no plan.", q.ID))
	}
	p, err := e.History.PlanOf(ctx, run)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, model.NotFoundError("The record with the plan was deleted.")
	case err == nil && held != nil && p.Ref != *held:
		return nil, model.Conflict("The record of the plan has changed since the plan was made. Request the run again.")
	}
	return p, err
}

// OldPlan says why the plan of an earlier release is not applied.
func (e *Env) OldPlan(release string) string {
	return fmt.Sprintf("The plan was made by Volant %s, and Volant %s cannot apply it. To change the remaining hosts, request the job again.", release, e.Version)
}

// Policy returns the teams and grants that are in effect.
func (e *Env) Policy() model.Policy { return e.Settings.Current().Policy() }

// AllJobs yields each job with the name of its project.
func (e *Env) AllJobs(yield func(string, *jobs.Job) bool) {
	for _, p := range e.Projects.List() {
		for _, j := range p.Jobs {
			if !yield(p.Name, j) {
				return
			}
		}
	}
}

// DoubleClickWithin is how soon a second click or press of Enter counts as the same one.
const DoubleClickWithin = 3 * time.Second
