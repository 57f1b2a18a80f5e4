package reconcile

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/converge"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/requests"
	"volant/internal/panics"
)

// A rollback with SkipUnreachable leaves hosts on the revision that it has rejected. In a job
// without converge, they get its release when they answer a probe.

// probeInterval is the time between two searches for such hosts in a job.
const probeInterval = 30 * time.Second

// returnProbes keeps the probes of each job apart.
type returnProbes struct {
	mu      sync.Mutex
	running map[string]bool      // by PROJECT/JOB
	ended   map[string]time.Time // likewise
}

// begin reports whether a job is due for a probe. The caller then has to call end.
func (p *returnProbes) begin(name string, now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.running[name] || now.Sub(p.ended[name]).Abs() < probeInterval {
		return false
	}
	if p.running == nil {
		p.running, p.ended = map[string]bool{}, map[string]time.Time{}
	}
	p.running[name] = true
	return true
}

func (p *returnProbes) end(name string, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()

	delete(p.running, name)
	p.ended[name] = now
}

// probeReturns starts the probes that are due.
func (rc *Service) probeReturns(ctx context.Context) (failures error) {
	for project, j := range rc.AllJobs {
		if !j.Converge.On && rc.Projects.Commit(project) != "" {
			failures = errors.Join(failures, rc.startProbe(ctx, project, j.Name))
		}
	}
	return failures
}

// startProbe starts the probe of a job, if one is due and has hosts.
func (rc *Service) startProbe(ctx context.Context, project, job string) error {
	name := project + "/" + job
	if !rc.returns.begin(name, rc.Now()) {
		return nil
	}

	var release *model.Request
	var hosts []string
	err := attempt("finding the hosts that a rollback of "+name+" has left out", func() (err error) {
		release, hosts, err = rc.hostsToProbe(ctx, project, job)
		return err
	})
	if err != nil || len(hosts) == 0 {
		rc.returns.end(name, rc.Now())
		return err
	}

	rc.Work.Go(func() { // ends with ctx, or with the time limit of the listing
		err := panics.Catch(func() error { return rc.requestForReturned(ctx, release, hosts) })
		if core.Ignore(err, store.ErrRequestChanged) != nil && ctx.Err() == nil {
			rc.Log.Warn("The hosts that a rollback has left out cannot get its release", "project", project, "job", job, "error", err)
		}
		rc.returns.end(name, rc.Now())
	})
	return nil
}

// leftOutHosts returns the rollback that is the release of a job, and the sorted hosts that it has
// left out and that may get it now. It returns no hosts if the release is no such rollback.
func (rc *Service) leftOutHosts(ctx context.Context, project, job string) (*model.Request, []string, error) {
	verdicts, err := rc.History.RevisionVerdicts(ctx, project, job)
	if verdicts.Released == nil || err != nil {
		return nil, nil, err
	}
	release, err := rc.DB.Request(ctx, verdicts.Released.Request)
	if release == nil || !release.Options.RollsBack() { // the usual case needs no hosts
		return nil, nil, err
	}

	history, err := rc.History.Revisions(ctx, project, job)
	if err != nil {
		return nil, nil, err
	}
	return rc.leftOutIn(ctx, project, job, history)
}

// leftOutIn is leftOutHosts for a caller that has the job's revisions.
func (rc *Service) leftOutIn(ctx context.Context, project, job string, history revision.History) (*model.Request, []string, error) {
	if history.Released == nil || history.Released.Status != revision.Released || history.ReleaseUnfinished {
		return nil, nil, nil
	}
	hosts := slices.DeleteFunc(slices.Sorted(maps.Keys(history.Hosts)), func(host string) bool { return !history.MissedRelease(host) })
	if len(hosts) == 0 {
		return nil, nil, nil
	}

	release, err := rc.DB.Request(ctx, history.Released.Request)
	if !requests.IsOfJob(release, project, job) || !release.Options.RollsBack() || !release.Options.Rollback.SkipUnreachable {
		return nil, nil, err
	}
	// After a restore, the hosts may have a later release than the server knows.
	if restore, err := rc.DB.RestoreOf(ctx, project, job); restore.AwaitsConfirmation() || err != nil {
		return nil, nil, err
	}
	held, err := rc.DB.HeldHosts(ctx, project, job)
	return release, model.Without(hosts, held), err
}

// hostsToProbe is leftOutHosts for the server that decides, without the hosts that need no further
// request.
func (rc *Service) hostsToProbe(ctx context.Context, project, job string) (*model.Request, []string, error) {
	if decides, err := rc.decides(ctx, project, true); !decides || err != nil {
		return nil, nil, err
	}

	awaited, err := reuse(ctx, rc, &rc.memoryOf(project+"/"+job).parts.returns, 0, func(ctx context.Context) (awaitedReturn, error) {
		release, hosts, err := rc.leftOutHosts(ctx, project, job)
		if len(hosts) == 0 || err != nil {
			return awaitedReturn{}, err
		}
		hosts, err = withoutRequested(ctx, rc.DB.Reader, release, hosts, 0)
		return awaitedReturn{release, hosts[:min(len(hosts), converge.MaxBatch)]}, err
	})
	return awaited.Value.release, awaited.Value.hosts, err
}

// awaitedReturn is the result of hostsToProbe.
type awaitedReturn struct {
	release *model.Request
	hosts   []string
}

// withoutRequested removes the hosts whose request is open or was canceled by a user, and those
// that are still left out after converge.MaxAttempts requests. A host on which a task has failed
// has had its run, and is no longer left out. The request with the ID own does not count.
func withoutRequested(ctx context.Context, db store.Reader, release *model.Request, hosts []string, own int64) ([]string, error) {
	earlier, err := db.ConvergenceRequestsAfter(ctx, release)
	attempts := map[string]int{}
	for _, q := range slices.DeleteFunc(earlier, func(q *model.Request) bool { return q.ID == own }) {
		for _, host := range q.Options.Hosts {
			if q.State.Open() || q.Cause == model.CauseCanceled {
				attempts[host] = converge.MaxAttempts
			} else if q.Cause != model.CauseSuperseded {
				attempts[host]++
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return attempts[host] >= converge.MaxAttempts }), err
}

// requestForReturned requests a release for those of some hosts that answer.
func (rc *Service) requestForReturned(ctx context.Context, release *model.Request, hosts []string) error {
	if _, err := rc.Requests.RollbackRelease(ctx, release.Project, release.Job, release.ID); err != nil {
		return err
	}
	s := requests.ConvergenceSpec(release)
	s.Reason = fmt.Sprintf("The hosts have returned, and get the release of rollback %d.", release.ID)
	s.Options.Converge.Returned = true
	s.Options.Converge.Serial = true // no survey has shown that its plays lack serial
	s.Options.Hosts = hosts
	probe, err := rc.Requests.NewRequest(s, nil)
	if err != nil {
		return err
	}
	answered, err := rc.Reachable(ctx, probe)
	s.Options.Hosts = model.Without(hosts, model.Without(hosts, answered))
	if len(s.Options.Hosts) == 0 || err != nil {
		return err
	}

	q, err := rc.Requests.NewRequest(s, nil)
	if err != nil {
		return err
	}
	return rc.request(ctx, []*model.Request{q}, func(tx *store.Tx) error {
		left, err := withoutRequested(ctx, tx.Reader, release, q.Options.Hosts, q.ID)
		if err == nil && len(left) < len(q.Options.Hosts) { // another server was first
			return store.ErrRequestChanged
		}
		return err
	})
}

// confirmReturned returns a refusal if a request of requestForReturned must not start.
func (rc *Service) confirmReturned(ctx context.Context, q *model.Request) error {
	release, hosts, err := rc.leftOutHosts(ctx, q.Project, q.Job)
	if err != nil {
		return err
	}
	if release == nil || release.ID != q.Options.Converge.Release || len(model.Without(q.Options.Hosts, hosts)) > 0 {
		return model.Errorf("Another run, a release or a hold has come first.")
	}
	_, err = rc.Requests.RollbackRelease(ctx, q.Project, q.Job, release.ID)
	return err
}
