package reconcile

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
	"volant/controller/server/status/remediation"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/memo"
	"volant/controller/server/storage/store"
)

// Each part of a pass that reads hosts is a memo.Value. The store records the tables that it reads.
// It must read everything else that can change through the functions of this file, or else declare
// it to package memo.

const (
	// restPerRow keeps each part of a pass to 10,000 rows a second.
	restPerRow = 100 * time.Microsecond
	// standbyFactor lengthens that rest on a server that does not decide for the project. Such a
	// server takes part only in case the other one lacks a commit or a connection.
	standbyFactor = 10
)

// jobParts are the parts of a pass that concern one job.
type jobParts struct {
	decision      memo.Value[decisionSummary]
	release       memo.Value[*revision.Revision]
	assessment    memo.Value[struct{}]
	watchProblems memo.Value[map[string]model.WatchStatus]
	returns       memo.Value[awaitedReturn]
	repairs       memo.Value[remediationInputs]
	doubted       memo.Value[nextSteps]
	missed        memo.Value[nextSteps]
}

// reuse returns the result of a part of a pass, and computes it only if its inputs have changed.
// While the part rests, the result is outdated, and another pass starts when the rest has ended.
func reuse[T any](ctx context.Context, rc *Service, v *memo.Value[T], rest time.Duration, compute func(context.Context) (T, error)) (memo.Result[T], error) {
	r, err := v.Get(ctx, memo.Source{DB: rc.DB, Now: rc.Now, RestPerRow: rest}, func(ctx context.Context) (T, error) {
		memo.Until(ctx, rc.Now().Add(reassessAfter)) // SQL from outside Volant stamps no table
		dependOn(ctx, rc.Settings.Current)
		_, _ = memo.DependFunc(ctx, func(context.Context) ([]*projects.Project, error) { return rc.Projects.List(), nil }, slices.Equal) // it cannot fail
		return compute(ctx)
	})
	if r.Rest > 0 {
		rc.shortestRest = min(rc.shortestRest, r.Rest)
	}
	return r, err
}

// restIn returns the rest for each row of a part that all servers run for a project.
func (rc *Service) restIn(ctx context.Context, project string) (time.Duration, error) {
	if decides, err := rc.decides(ctx, project, true); !decides {
		return standbyFactor * restPerRow, err
	}
	return restPerRow, nil
}

// dependOn is memo.Depend for a value that needs no query.
func dependOn[V comparable](ctx context.Context, read func() V) V {
	value, _ := memo.Depend(ctx, func(context.Context) (V, error) { return read(), nil }) // it cannot fail
	return value
}

// dependOnJob makes a result depend on a job that was looked up before its computation began, and
// may be outdated already. j is nil if there was none.
func (rc *Service) dependOnJob(ctx context.Context, project, name string, j *jobs.Job) {
	memo.Check(ctx, func(context.Context) bool {
		present, _ := rc.Projects.Job(project, name) // it is nil then
		return present == j
	})
}

// contentOf returns the content of a project, which for a directory changes unannounced. It is
// zero if the directory cannot be read.
func (rc *Service) contentOf(ctx context.Context, p *projects.Project) model.Content {
	return dependOn(ctx, func() model.Content {
		content, _, _ := rc.Projects.Content(p) // the job then cannot run, and its request says why
		return content
	})
}

// unresolved is runindex.History.Unresolved, whose silences and acknowledgments expire.
func (rc *Service) unresolved(ctx context.Context, job string) (map[string]remediation.Finding, error) {
	now := rc.Now()
	findings, err := rc.History.Unresolved(ctx, job, now)
	for _, finding := range findings {
		for _, m := range finding.Marks {
			memo.Until(ctx, store.MarkExpiry(m))
		}
	}
	return findings, err
}

// leftHosts is store.Reader.LeftHosts. Its tables change whenever a host connects, so the caller
// depends only on the result, which it must not modify.
func (rc *Service) leftHosts(ctx context.Context) (map[string]time.Time, error) {
	return dependOnResult(ctx, rc, &rc.left, func(ctx context.Context) (map[string]time.Time, error) {
		left, err := rc.DB.LeftHosts(ctx)
		for _, at := range left {
			memo.Until(ctx, store.LeftHostExpiry(at))
		}
		return left, err
	})
}

// unseenHosts returns the sorted enrolled hosts that were not seen since the last restore. As with
// leftHosts, the caller depends only on the result. Once that is empty, the hosts are not read
// again until another restore.
func (rc *Service) unseenHosts(ctx context.Context) ([]string, error) {
	return dependOnResult(ctx, rc, &rc.unseen, func(ctx context.Context) ([]string, error) {
		restore, err := rc.DB.RestoreOf(ctx, "", "")
		if err != nil {
			return nil, err
		}
		unseen, err := rc.DB.EnrolledHostsUnseenSince(store.Untracked(ctx), restore.At)
		if len(unseen) > 0 {
			memo.Repeat(ctx) // relays confirm their connections without a stamp
		}
		return unseen, err
	})
}

// dependOnResult returns a value that all jobs share, which expires by the clock of the store.
func dependOnResult[T any](ctx context.Context, rc *Service, v *memo.Value[T], query func(context.Context) (T, error)) (T, error) {
	read := func(ctx context.Context) (T, error) {
		r, err := v.Get(ctx, memo.Source{DB: rc.DB, Now: time.Now}, query)
		return r.Value, err
	}
	return memo.DependFunc(ctx, read, func(was, now T) bool { return reflect.DeepEqual(was, now) })
}

// connections returns core.Env.Connected, or nil. The caller has to declare what it depends on.
func (rc *Service) connections() map[string]time.Time {
	if rc.Connected == nil {
		return nil
	}
	return rc.Connected()
}

// isSameMap reports whether two results of connections are one map, and so certainly equal.
func isSameMap(a, b map[string]time.Time) bool {
	return reflect.ValueOf(a).UnsafePointer() == reflect.ValueOf(b).UnsafePointer()
}

// dependOnConnections makes a result depend on some hosts being connected as in was.
func (rc *Service) dependOnConnections(ctx context.Context, was map[string]time.Time, hosts []string) {
	if len(hosts) == 0 {
		return
	}
	rc.compareConnections(ctx, was, func(was, now map[string]time.Time) bool {
		return !slices.ContainsFunc(hosts, func(host string) bool { return !was[host].Equal(now[host]) })
	})
}

// dependOnAllConnections is dependOnConnections for all hosts.
func (rc *Service) dependOnAllConnections(ctx context.Context, was map[string]time.Time) {
	rc.compareConnections(ctx, was, func(was, now map[string]time.Time) bool { return maps.EqualFunc(was, now, time.Time.Equal) })
}

func (rc *Service) compareConnections(ctx context.Context, was map[string]time.Time, same func(was, now map[string]time.Time) bool) {
	memo.Check(ctx, func(context.Context) bool {
		now := rc.connections()
		unchanged := isSameMap(was, now) || same(was, now)
		was = now
		return unchanged
	})
}
