package reconcile

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"volant/controller/server/setup/jobs"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/internal/panics"
)

const (
	// minRest is the least time between two passes.
	minRest = 100 * time.Millisecond
	// convergenceRestPerHost is the rest after a decision or a listing, for each host of it.
	convergenceRestPerHost = 300 * time.Microsecond
)

// convergenceRest returns the rest after a decision about some hosts, or after their listing. So a
// large fleet gets fewer decisions, and each covers more changes. The rest is bounded, because a
// job gets at most one batch from each decision, and a longer one would slow its convergence.
func convergenceRest(hosts int) time.Duration {
	return min(time.Duration(hosts)*convergenceRestPerHost, core.PollInterval)
}

// Pass advances the convergence and the remediation of all jobs, and requests checks and the runs
// that catch up. It is for core.Env.Loop.
func (rc *Service) Pass(ctx context.Context) (time.Duration, error) {
	started := time.Now()
	rc.shortestRest = core.PollInterval
	convergenceDue, hosts, convergeErr := rc.convergeAll(ctx)
	eventsErr := errors.Join(rc.assessOtherJobs(ctx), rc.noteReconnected(ctx), rc.probeReturns(ctx))
	repairDue, repairErr := rc.remediateAll(ctx)
	err := errors.Join(convergeErr, eventsErr, repairErr, rc.examineChecks(ctx), rc.catchUp(ctx), rc.checkDoubts(ctx))

	wait := rc.shortestRest
	if due := earliest(convergenceDue, repairDue); !due.IsZero() {
		wait = min(wait, due.Sub(rc.Now()))
	}
	rest := min(max(minRest, 4*time.Since(started), convergenceRest(hosts)), core.PollInterval)
	select {
	case <-time.After(rest):
	case <-ctx.Done():
	}
	return max(time.Millisecond, wait-rest), err
}

// attempt calls the part of a pass that concerns one job or check, and names it in its error. A
// panic becomes an error too, so that the remaining jobs still get their turn.
func attempt(what string, part func() error) error {
	if err := panics.Catch(part); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

// appendJobs adds the jobs that meet a condition to a list of PROJECT/JOB, unless it has them.
func (rc *Service) appendJobs(names []string, condition func(*jobs.Job) bool) []string {
	for project, j := range rc.AllJobs {
		if name := project + "/" + j.Name; condition(j) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// remediateAll advances the remediation of all jobs, and returns when it has to be called again, or
// zero.
func (rc *Service) remediateAll(ctx context.Context) (due time.Time, failures error) {
	names, failures := rc.DB.RemediatedJobs(ctx)
	for _, name := range rc.appendJobs(names, func(j *jobs.Job) bool { return j.Remediate.On }) {
		err := attempt("remediating "+name, func() error {
			next, err := rc.remediate(ctx, name, &rc.memoryOf(name).parts.repairs)
			due = earliest(due, next)
			return err
		})
		failures = errors.Join(failures, core.Ignore(err, store.ErrRequestChanged))
	}
	return due, failures
}

// examineChecks deals with the checks that have found pending changes or drift, in the projects
// for which this server decides.
func (rc *Service) examineChecks(ctx context.Context) error {
	decided := map[string]bool{}
	for _, p := range rc.Projects.List() {
		decides, err := rc.decides(ctx, p.Name, true)
		if err != nil {
			return err
		}
		if decides {
			decided[p.Name] = true
		}
	}
	if len(decided) == 0 {
		return nil
	}

	checks, err := reuse(ctx, rc, &rc.differingChecks, 0, rc.DB.DifferingChecks)
	if err != nil {
		return err
	}
	return errors.Join(rc.dropWithdrawn(ctx, checks.Value, decided), rc.compare(ctx, checks.Value, decided))
}

// earliest returns the earlier of two times, of which zero means never.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}
