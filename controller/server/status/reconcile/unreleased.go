package reconcile

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status/revision"
	"volant/controller/server/work/core"
	"volant/controller/server/work/requests"
	"volant/controller/server/work/runspec"
)

// Unreleased is a job whose newest commit waits for a user, which the status of no host shows.
type Unreleased struct {
	Name string // PROJECT/JOB
	// RejectedBy is as from Service.RejectedBy.
	RejectedBy int64
	// Hosts are the sorted hosts that only that commit adds to a job with converge.
	Hosts []string
}

// Sentence says what a user has to do. It never advises running a rejected change.
func (u Unreleased) Sentence() string {
	if u.RejectedBy != 0 {
		return fmt.Sprintf("The project still has the change that request %d rejected. Correct or revert it.", u.RejectedBy)
	}
	return "Only an unreleased commit has " + model.HostList(u.Hosts) + ". Run the job to release it."
}

// UnreleasedJobs returns the visible jobs whose newest commit is rejected, or adds hosts.
func (rc *Service) UnreleasedJobs(ctx context.Context) (list []Unreleased, _ error) {
	for _, p := range rc.Projects.Visible(ctx) {
		for _, j := range p.Jobs {
			u, err := rc.unreleased(ctx, p.Name, j)
			if err != nil {
				return nil, fmt.Errorf("reading the release of %s: %w", u.Name, err)
			}
			if u.RejectedBy != 0 || len(u.Hosts) > 0 {
				list = append(list, u)
			}
		}
	}
	return list, nil
}

func (rc *Service) unreleased(ctx context.Context, project string, j *jobs.Job) (u Unreleased, _ error) {
	u.Name = project + "/" + j.Name
	history, err := rc.History.RevisionVerdicts(ctx, project, j.Name)
	if err != nil {
		return u, err
	}

	// An undo of a run with other prompt values rejects a revision, but not its commit.
	released := history.Released
	if released != nil && released.Status == revision.Released && released.Content.Commit != "" &&
		released.Content.Commit == rc.Projects.Commit(project) {
		return u, nil
	}
	if u.RejectedBy, err = rc.rejectedIn(ctx, project, j.Name, history); err != nil || released == nil || !j.Converge.On {
		return u, err
	}

	rc.surveys.mu.Lock()
	added := rc.surveys.latest[u.Name].added
	rc.surveys.mu.Unlock()
	if added.release != released.Request || len(added.hosts) == 0 {
		return u, nil
	}

	if history, err = rc.History.Revisions(ctx, project, j.Name); err != nil {
		return u, err
	}
	hasRun := func(host string) bool { return history.Hosts[host].Revision != "" }
	u.Hosts = slices.DeleteFunc(slices.Clone(added.hosts), hasRun)
	return u, nil
}

// addedHosts are the hosts that the plays of a commit select, and those of a release do not.
type addedHosts struct {
	release int64
	commit  string
	hosts   []string // sorted
}

// listAdded compares the hosts of the newest commit with those of a release, once for each pair.
// It leaves out dynamic inventories, whose new hosts converge without a release.
func (rc *Service) listAdded(ctx context.Context, o surveyOrder, release *model.Request, last addedHosts) addedHosts {
	if last.release == o.release && last.commit == o.commit {
		return last
	}
	added := addedHosts{release: o.release, commit: o.commit}
	sources := runspec.Values(o.job.Inventory)
	if o.commit == release.Content.Commit || len(sources) == 0 ||
		!rc.Projects.StaticInventory(rc.Projects.Get(o.project), model.Without(sources, []string{jobs.Enrolled})) {
		return added
	}

	// The release is listed last, so that it also has a host that enrolls in between.
	check := model.RunSpec{Project: o.project, Job: o.job.Name, Requester: model.Trigger(model.ByWatch)}
	check.Options = model.Options{Check: true, Answers: release.Options.Answers}
	newest, newestErr := rc.Requests.ListInventory(ctx, check, nil)
	converging := requests.ConvergenceSpec(release)
	converging.Options.Converge.New = true
	released, err := rc.Requests.ListInventory(ctx, converging, nil)

	switch err = cmp.Or(newestErr, err); {
	case err == nil:
		added.hosts = model.Without(slices.Sorted(slices.Values(newest.Hosts)), slices.Sorted(slices.Values(released.Hosts)))
	case core.Transient(err): // the next survey tries again
		return addedHosts{}
	}
	return added
}
