package reconcile

import (
	"context"
	"errors"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status/converge"
	"volant/controller/server/status/inputs"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
)

// otherOf returns what the decisions of other jobs need to know about a converging job.
func otherOf(project string, j *jobs.Job, state converge.State, history revision.History, s survey) converge.Other {
	o := converge.Other{State: state, Listing: s.listing, Released: history.Released != nil, Unlisted: s.wait != "", Rejected: map[string]bool{}}
	o.Former = history.Former
	for host := range history.Hosts {
		if history.RunsRejected(host) {
			o.Rejected[host] = true
		}
	}
	for _, earlier := range j.After {
		o.After = append(o.After, project+"/"+earlier.Value)
	}
	if len(history.Releases) == 0 && slices.Contains(j.Converge.Follow, model.FollowSecrets) {
		o.UnreleasedSecrets = j.SecretNames()
	}
	return o
}

// othersOf returns converge.Facts.Others: the converging jobs of the project, and those of other
// projects that share a link with a host that has not converged. own is the job that is decided.
func (rc *Service) othersOf(ctx context.Context, f converge.Facts, own converge.Other) (map[string]converge.Other, error) {
	linked := map[string]bool{}
	for host, e := range f.Enrolled {
		if own.State[host].State == model.ConvergenceDone || !slices.Contains(e.Jobs, f.Project+"/"+f.Job) {
			continue
		}
		for _, name := range e.Jobs {
			linked[name] = true
		}
	}

	rc.dependOnNeighbors(ctx, f.Project, f.Job, linked)
	others := map[string]converge.Other{f.Project + "/" + f.Job: own}
	for project, j := range rc.AllJobs {
		name := project + "/" + j.Name
		_, isOwn := others[name]
		matters := project == f.Project || linked[name]
		if isOwn || !j.Converge.On || !matters {
			continue
		}

		if decided := rc.memoryOf(name).decided; decided != nil {
			others[name] = *decided
			continue
		}
		state, stateErr := rc.convergence(ctx, project, j.Name)
		history, err := rc.History.Revisions(ctx, project, j.Name)
		if err := errors.Join(stateErr, err); err != nil {
			return nil, err
		}
		other := otherOf(project, j, state, history, survey{})
		other.Released = true // in doubt, hosts wait for it
		others[name] = other
	}
	return others, nil
}

// busyHosts returns converge.Facts.Busy. A batch with one of these hosts would be queued, and delay
// all its other hosts and the next batch.
func (rc *Service) busyHosts(project string, j *jobs.Job, open []*model.Request) map[string]string {
	if j.Parallel {
		return nil
	}

	busy := map[string]string{}
	for _, q := range open {
		isOwn := q.Project == project && q.Job == j.Name
		startsSoon := q.Options.Converge != nil && q.Options.Converge.New
		isActive := q.State == model.RequestRunning || startsSoon
		if isOwn || !isActive || q.Delegated || q.Options.Command != nil || q.Requester.Kind == model.ByWatch {
			continue
		}

		subject := "Another job"
		if q.Project == project && rc.Policy().SharesViewers(project, j.Name, q.Job) {
			subject = "The job " + q.FullName()
		}
		for _, host := range q.Options.Hosts {
			busy[host] = subject
		}
	}
	return busy
}

// runningRollout returns converge.Facts.Rollout.
func runningRollout(project, job string, open []*model.Request) int64 {
	for _, q := range open {
		if q.Project == project && q.Job == job && q.Delegated && changesSoon(q) {
			return q.ID
		}
	}
	return 0
}

// updateVisible stores which hosts the tasks of a job that follows its inventory see, and returns
// the others. f must have Others.
func (rc *Service) updateVisible(ctx context.Context, e *evidence, f converge.Facts, s survey) (hidden []string, _ error) {
	m := e.memory
	var visible *model.VisibleHosts
	if slices.Contains(e.job.Converge.Follow, model.FollowInventory) {
		if s.parsed == nil {
			return nil, rc.outdateVisible(ctx, m, f, s)
		}
		visible = new(rc.visibleHosts(ctx, e, f, s.parsed))
		visible.Sources = s.sources
		visible.Unready = slices.DeleteFunc(s.parsed.GroupsWithin(visible.Waiting), func(group string) bool {
			return !e.readsGroup(group) || s.allowsEmpty(e.job, group)
		})
		visible.Lost = e.lostGroups(f, s.parsed, visible.Ready)
		links, err := e.reopeningLinks(ctx, rc.Projects, f.Now)
		if err != nil {
			return nil, err
		}
		visible.Incomplete = e.incompleteGroup(f, s.parsed, visible.Waiting, links)
		visible.Restored = e.restore.At
		hidden = visible.Waiting
	}

	if sameHosts(visible, m.visible) {
		return hidden, nil
	}
	err := rc.DB.Update(ctx, func(tx *store.Tx) error { return tx.SetVisibleHosts(ctx, f.Project, f.Job, visible) })
	if err == nil {
		m.visible = visible
	}
	return hidden, err
}

// outdateVisible keeps the stored hosts of a job whose survey has failed, but lets the runs of
// users see the hosts that arrive from now on.
func (rc *Service) outdateVisible(ctx context.Context, m *jobMemory, f converge.Facts, s survey) error {
	if s.wait == "" {
		return nil
	}

	visible, err := rc.DB.VisibleHosts(ctx, f.Project, f.Job)
	if visible == nil || visible.Sources == "" {
		return err
	}
	visible.Sources = ""
	visible.Unready = nil
	visible.Lost = nil
	visible.Incomplete = ""
	m.visible = nil
	return rc.DB.Update(ctx, func(tx *store.Tx) error { return tx.SetVisibleHosts(ctx, f.Project, f.Job, visible) })
}

func sameHosts(a, b *model.VisibleHosts) bool {
	if a == nil || b == nil {
		return a == b
	}
	sameLists := slices.Equal(a.Ready, b.Ready) && slices.Equal(a.Waiting, b.Waiting) && slices.Equal(a.Unready, b.Unready)
	sameRestore := slices.Equal(a.Lost, b.Lost) && a.Incomplete == b.Incomplete && a.Restored.Equal(b.Restored)
	return sameLists && sameRestore && a.Sources == b.Sources
}

// visibleHosts divides the inventory of a job, and asks for the listings that would show more.
func (rc *Service) visibleHosts(ctx context.Context, e *evidence, f converge.Facts, parsed *inputs.Inventory) model.VisibleHosts {
	v := converge.Visibility{Listing: f.Listing, Jobs: map[string]converge.Other{}, Left: f.Left, Listed: e.lister(parsed)}
	v.Missing, v.Settled = missingAndSettled(e.absent, f)
	for name, other := range f.Others {
		if strings.HasPrefix(name, f.Project+"/") {
			v.Jobs[name] = other
		}
	}

	hosts, relist := v.Hosts()
	for _, name := range relist {
		rc.keepRelistingAfter(ctx, name, f.Listing.Started)
	}

	// The job's own listing must not be older than a run that it is compared with, or than a host
	// that another job has found.
	lastReader := e.lastGroupReader()
	if lastReader.IsZero() {
		return hosts
	}
	latest := lastReader
	for _, other := range v.Jobs {
		for host, row := range other.State {
			if row.State == model.ConvergenceDone && !f.Listing.Inventory.Has(host) && row.Arrived.After(latest) {
				latest = row.Arrived
			}
		}
	}
	rc.keepRelistingAfter(ctx, f.Project+"/"+f.Job, latest)
	return hosts
}

// failedHosts returns converge.Facts.Failed for PROJECT/JOB.
func (rc *Service) failedHosts(ctx context.Context, job string, state converge.State) (map[string]bool, error) {
	failed := map[string]bool{}
	if !state.AwaitsFirstRun() {
		return failed, nil
	}

	statuses, err := rc.DB.DriftedAndFailed(ctx, "")
	for key, status := range statuses {
		if key.Job == job && status == model.HostFailed {
			failed[key.Host] = true
		}
	}
	return failed, err
}
