package reconcile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status"
	"volant/controller/server/work/scheduler"
)

const (
	// catchUpInterval is how long reconnected hosts are collected into a run.
	catchUpInterval = 5 * time.Second
	// maxCatchUpHosts bounds such a run, so that many hosts that reconnect together take turns.
	maxCatchUpHosts = 50
)

// catchUp requests runs for schedules with catch_up, on the hosts with outbound agents that missed
// the last run and have connected since.
func (rc *Service) catchUp(ctx context.Context) error {
	if rc.Connected == nil || rc.Now().Sub(rc.caughtUp).Abs() < catchUpInterval {
		return nil
	}
	rc.caughtUp = rc.Now()
	pauses, failures := rc.DB.SchedulePauses(ctx)
	if failures != nil {
		return failures
	}

	for project, j := range rc.AllJobs {
		for _, schedule := range scheduler.CatchUps(project, j, pauses) {
			err := rc.catchUpOn(ctx, j, schedule)
			if why := model.Refusal(err); why != "" { // the next call tries again
				rc.Log.Debug("A catch-up run was postponed", "project", project, "job", j.Name, "reason", why)
			} else if err != nil {
				failures = errors.Join(failures, fmt.Errorf("catching up %s/%s: %w", project, j.Name, err))
			}
		}
	}
	return failures
}

// catchUpOn requests the run of one schedule on the connected hosts that have missed it.
func (rc *Service) catchUpOn(ctx context.Context, j *jobs.Job, schedule scheduler.CatchUp) error {
	run, s := schedule.Run, schedule.Run.Spec()
	steps, err := rc.readNextSteps(ctx, s.Project, j, &rc.memoryOf(s.FullName()).parts.missed, rc.DB.UnreachableResults)
	if len(steps.results) == 0 {
		return err
	}

	missed := map[string]time.Time{}
	since := rc.Now().Add(-schedule.Within).Truncate(time.Millisecond) // like the stored times
	for host, r := range steps.results {
		if !r.Started.Before(since) {
			missed[host] = r.Started
		}
	}
	hosts := slices.DeleteFunc(reconnected(missed, steps.policies.connected), func(host string) bool {
		return steps.policies.next(host, steps.results[host]).Kind != status.StepCatchUp
	})

	hosts = rc.affordable(s.FullName(), hosts)
	if len(hosts) == 0 {
		return nil
	}
	run.Hosts = hosts[:min(len(hosts), maxCatchUpHosts)]
	_, err = rc.RequestCatchUp(ctx, run)
	return err
}

// RequestCatchUp requests the run of a schedule on hosts that have missed it, and returns the
// number of the request. The error has a refusal if the job has another open request, or the run
// must not start.
func (rc *Service) RequestCatchUp(ctx context.Context, run model.ScheduledRun) (int64, error) {
	q, err := rc.Requests.NewRequest(run.Spec(), nil)
	if err != nil {
		return 0, err
	}
	if err := rc.RefuseRejected(ctx, q); err != nil {
		return 0, err
	}
	err = rc.request(ctx, []*model.Request{q}, nil)
	return q.ID, err
}

// reconnected returns the hosts that connected after the run they missed, earliest first.
func reconnected(missed, connected map[string]time.Time) []string {
	var hosts []string
	for name, run := range missed {
		if connected[name].After(run) {
			hosts = append(hosts, name)
		}
	}
	slices.SortFunc(hosts, func(a, b string) int { return cmp.Or(connected[a].Compare(connected[b]), strings.Compare(a, b)) })
	return hosts
}
