package server

import (
	"context"
	"slices"
	"sync"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
	"volant/controller/server/status/updates"
	"volant/controller/server/storage/memo"
	"volant/metrics"
)

// metricsRestPerRow is how long a count is used after a change, for each row that it has read.
const metricsRestPerRow = 300 * time.Microsecond

// revisionMetrics returns the revisions of the jobs that the caller may view.
func (s *Server) revisionMetrics(ctx context.Context) (visible []metrics.Revision, _ error) {
	source := memo.Source{DB: s.db, Now: time.Now, RestPerRow: metricsRestPerRow}
	all, err := s.revisions.Get(model.Unrestricted(ctx), source, s.countAllRevisions)
	if err != nil {
		return nil, err
	}

	may := model.PermissionsFrom(ctx)
	for _, r := range all.Value {
		if may.May(model.RightView, r.Project, r.Job) {
			visible = append(visible, r)
		}
	}
	return visible, nil
}

// countAllRevisions reads the history of every job.
func (s *Server) countAllRevisions(ctx context.Context) (all []metrics.Revision, _ error) {
	list, _ := memo.DependFunc(ctx, func(context.Context) ([]*projects.Project, error) { return s.projects.List(), nil }, slices.Equal) // it cannot fail
	for _, p := range list {
		for _, j := range p.Jobs {
			own, err := s.countRevisions(ctx, p.Name, j.Name)
			if err != nil {
				return nil, err
			}
			all = append(all, own...)
		}
	}
	return all, nil
}

// countRevisions returns the revisions of a job that hosts run.
func (s *Server) countRevisions(ctx context.Context, project, job string) (counts []metrics.Revision, _ error) {
	history, err := s.history.PresentRevisions(ctx, project, job)
	if err != nil {
		return nil, err
	}

	counted := map[string]bool{} // a host may have parts of several rejected revisions
	for _, r := range history.Revisions {
		count := metrics.Revision{Project: project, Job: job, ID: r.ID, Commit: r.Content.Commit, Status: string(r.Status), Hosts: len(r.Hosts)}
		for _, host := range r.Hosts {
			isLatest := history.Hosts[host].Revision == r.ID // only rejected revisions list other hosts
			hasRejected := !isLatest || history.RunsRejected(host)
			if hasRejected && !counted[host] {
				counted[host] = true
				count.Rejected++
			}
		}
		if count.Hosts > 0 {
			counts = append(counts, count)
		}
	}
	return counts, nil
}

// rejectedHosts counts the hosts on a rejected revision, once for each job.
func (s *Server) rejectedHosts(ctx context.Context) (hosts int, _ error) {
	all, err := s.revisionMetrics(model.Unrestricted(ctx))
	for _, r := range all {
		hosts += r.Rejected
	}
	return hosts, err
}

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
			for _, g := range stage.Verdicts() {
				state.JobGates[metrics.JobCount{Job: job, State: string(g.Verdict), Gate: g.Name}]++
			}
		}
	}
	return err
}

// remediationCounts counts the statuses of remediation by job and state, and the stops among them.
func (s *Server) remediationCounts(ctx context.Context) (counts map[metrics.JobCount]int, stops int, _ error) {
	list, err := s.services.Reconciler.RemediationStatuses(ctx, "", "", "")
	counts = map[metrics.JobCount]int{}
	for _, r := range list {
		state := "waiting"
		switch {
		case r.Stopped:
			state = "stopped"
			stops++
		case r.Request != 0:
			state = "requested"
		case r.Reason != "":
			state = "suspended"
		}
		counts[metrics.JobCount{Job: r.Project + "/" + r.Job, State: state}]++
	}
	return counts, stops, err
}

// convergenceMetrics summarizes states of convergence.
func convergenceMetrics(rows []model.Convergence, now time.Time) metrics.Convergence {
	sum := metrics.Convergence{Hosts: map[string]int{}}
	for _, state := range []model.ConvergenceState{model.ConvergencePending, model.ConvergenceRunning, model.ConvergenceDone, model.ConvergenceFailed, model.ConvergenceDeparted} {
		sum.Hosts[string(state)] = 0
	}
	for _, c := range rows {
		if c.State == model.ConvergenceStopped {
			sum.Stops++
			continue
		}
		sum.Hosts[string(c.State)]++
		if c.New && !c.Arrived.IsZero() && (c.Waits() || c.State == model.ConvergenceFailed) {
			sum.NewHostAge = max(sum.NewHostAge, now.Sub(c.Arrived))
		}
		if c.Waits() && !c.Since.IsZero() {
			sum.Delay = max(sum.Delay, now.Sub(c.Since))
		}
	}
	return sum
}

// jobConvergenceMetrics summarizes states of convergence by PROJECT/JOB.
func jobConvergenceMetrics(rows []model.Convergence, now time.Time) map[string]metrics.Convergence {
	byJob, sums := map[string][]model.Convergence{}, map[string]metrics.Convergence{}
	for _, c := range rows {
		byJob[c.FullName()] = append(byJob[c.FullName()], c)
	}
	for job, own := range byJob {
		sums[job] = convergenceMetrics(own, now)
	}
	return sums
}

// updatesStaleFactor times the time that counting updates took is how long its result is used.
const updatesStaleFactor = 20

// updateCounts keeps the metrics of all hosts' updates, which also change with time.
type updateCounts struct {
	mu    sync.Mutex
	until time.Time
	all   metrics.Updates
	byJob map[string]metrics.Updates
}

// updateMetrics summarizes the updates of the hosts that the caller may view, and those of each
// PROJECT/JOB.
func (s *Server) updateMetrics(ctx context.Context) (metrics.Updates, map[string]metrics.Updates, error) {
	if !model.PermissionsFrom(ctx).SeesAll() {
		return s.countUpdates(ctx)
	}

	c := &s.updates
	c.mu.Lock()
	defer c.mu.Unlock()
	if started := time.Now(); started.After(c.until) {
		all, byJob, err := s.countUpdates(ctx)
		if err != nil {
			return all, nil, err
		}
		c.all, c.byJob, c.until = all, byJob, time.Now().Add(updatesStaleFactor*time.Since(started))
	}
	return c.all, c.byJob, nil
}

func (s *Server) countUpdates(ctx context.Context) (all metrics.Updates, byJob map[string]metrics.Updates, _ error) {
	fleet, err := s.services.Updates.Fleet(ctx)
	if err != nil {
		return all, nil, err
	}

	convert := func(summary updates.Summary) metrics.Updates {
		u := metrics.Updates{Hosts: map[string]int{}}
		for status, n := range summary.ByStatus {
			u.Hosts[string(status)] = n
		}
		if !summary.OldestSecurity.IsZero() {
			u.SecurityAge = max(0, time.Since(summary.OldestSecurity))
		}
		return u
	}
	byJob = map[string]metrics.Updates{}
	for job, summary := range fleet.SummarizeJobs() {
		byJob[job] = convert(summary)
	}
	return convert(updates.Summarize(fleet.Hosts)), byJob, nil
}
