package updates

import (
	"context"
	"slices"
	"strings"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/runspec"
)

// Projects has the jobs of the server.
type Projects interface {
	// Names returns the names of all projects.
	Names() []string
	// KnownJobs returns no jobs for a project whose volant.yml has never been read.
	KnownJobs(project string) []*jobs.Job
}

// Service reads the stored answers. It is safe for concurrent use.
type Service struct {
	DB       *store.DB
	Projects Projects
}

// Fleet returns the hosts of the jobs that the caller may view.
func (s *Service) Fleet(ctx context.Context) (*Fleet, error) { return s.load(ctx, "") }

// Select returns the Fleet and its selected hosts. A job that collects no updates is an error,
// because an empty list would look like hosts that are up to date.
func (s *Service) Select(ctx context.Context, selection Selection) (*Fleet, []*Host, error) {
	if err := selection.Validate(); err != nil {
		return nil, nil, err
	}
	f, err := s.Fleet(ctx)
	if err != nil {
		return nil, nil, err
	}
	if selection.Job != "" && !slices.Contains(f.Jobs, selection.Job) {
		return nil, nil, model.NotFoundError("No job of that name collects updates. Specify it as PROJECT/JOB.")
	}
	return f, f.Select(selection), nil
}

// Hosts returns the hosts with a name. Jobs with different inventories may each have one.
func (s *Service) Hosts(ctx context.Context, name string) ([]*Host, error) {
	f, err := s.load(ctx, name)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(f.Hosts, func(h *Host) bool { return !h.IsNamed(name) }), nil
}

// load returns a Fleet with at least one host, or with all if host is "".
func (s *Service) load(ctx context.Context, host string) (*Fleet, error) {
	visible, unread := s.jobs(ctx)
	collects := slices.ContainsFunc(visible, func(j *Job) bool { return j.MaxAge > 0 })
	if !collects && len(unread) == 0 {
		return &Fleet{}, nil
	}

	rows, err := s.DB.CurrentUpdates(ctx, host)
	if err != nil {
		return nil, err
	}
	// The jobs of a project that cannot be read are not gone, and their hosts must not disappear.
	added := map[[2]string]bool{}
	for _, row := range rows {
		if key := [2]string{row.Project, row.Job}; unread[row.Project] && !added[key] {
			added[key] = true
			visible = append(visible, &Job{Project: row.Project, Name: row.Job, Inventory: row.Job, MaxAge: jobs.DefaultUpdatesAge})
		}
	}
	markSuperseded(ctx, visible, rows)
	if err := s.markContradicted(ctx, host, rows); err != nil {
		return nil, err
	}
	for _, j := range visible {
		unasked, err := s.unaskedHosts(ctx, j)
		if err != nil {
			return nil, err
		}
		rows = append(rows, unasked...)
	}

	catalog, err := s.DB.PackageUpdates(ctx)
	if err != nil {
		return nil, err
	}
	return combine(visible, rows, catalog, time.Now()), nil
}

// markSuperseded makes an answer unknown if its machine gave a later one to a job that the caller
// may view, and that no longer collects updates.
func markSuperseded(ctx context.Context, visible []*Job, rows []store.HostUpdates) {
	collects := map[[2]string]bool{}
	for _, j := range visible {
		collects[[2]string{j.Project, j.Name}] = j.MaxAge > 0
	}
	may := model.PermissionsFrom(ctx)
	latest := map[identity]time.Time{}
	for _, row := range rows {
		id := identity{machine: row.Machine, hostname: row.Hostname}
		dropped := !collects[[2]string{row.Project, row.Job}] && may.May(model.RightView, row.Project, row.Job)
		if dropped && row.Machine != "" && row.At.After(latest[id]) {
			latest[id] = row.At
		}
	}
	for i, row := range rows {
		if row.At.Before(latest[identity{machine: row.Machine, hostname: row.Hostname}]) {
			rows[i].Answers = record.UnknownUpdates(store.UpdatesSuperseded)
		}
	}
}

// jobs returns the jobs with playbooks that the caller may view, and the projects without known
// jobs.
func (s *Service) jobs(ctx context.Context) (visible []*Job, unread map[string]bool) {
	may := model.PermissionsFrom(ctx)
	unread = map[string]bool{}
	for _, project := range s.Projects.Names() {
		known := s.Projects.KnownJobs(project)
		if len(known) == 0 {
			unread[project] = true
		}
		for _, j := range known {
			if len(j.Playbook) == 0 || j.Adhoc != nil || !may.May(model.RightView, project, j.Name) {
				continue
			}
			job := &Job{Project: project, Name: j.Name, Inventory: strings.Join(runspec.Values(j.Inventory), "\n"), Limit: j.Limit, ChangesHosts: !j.Check}
			if j.CollectsUpdates() {
				job.MaxAge = j.Updates.Age()
			}
			visible = append(visible, job)
		}
	}
	return visible, unread
}

// unaskedHosts returns the hosts of a job that has not run since it got the key updates.
func (s *Service) unaskedHosts(ctx context.Context, j *Job) (rows []store.HostUpdates, _ error) {
	if j.MaxAge == 0 {
		return nil, nil
	}
	if has, err := s.DB.HasUpdates(ctx, j.Project, j.Name); has || err != nil {
		return nil, err
	}
	hosts, err := s.DB.CurrentHosts(ctx, j.FullName())
	for host := range hosts {
		if record.IsManaged(host) {
			rows = append(rows, store.HostUpdates{Project: j.Project, Job: j.Name, Host: host, Answers: record.UnknownUpdates(runindex.UpdatesNotAsked)})
		}
	}
	return rows, err
}

// HostsInNeed returns the names by which a job can be requested for the selected hosts. Without
// an error there is at least one. The caller checks that the job is visible.
func (s *Service) HostsInNeed(ctx context.Context, project, job string, selection Selection) ([]string, error) {
	if !selection.NamesNeed() {
		return nil, model.UserError("Specify a package, or one of the statuses security, updates, reboot and services.")
	}
	f, hosts, err := s.Select(ctx, selection)
	if err != nil {
		return nil, err
	}

	i := slices.IndexFunc(f.jobs, func(j *Job) bool { return j.Project == project && j.Name == job })
	if i >= 0 && !f.jobs[i].ChangesHosts {
		return nil, model.UserError("This job only runs in check mode, so it cannot update hosts.")
	}
	var names []string
	if i >= 0 {
		names = f.namesIn(f.jobs[i], hosts)
	}
	limited := i >= 0 && f.jobs[i].Limit != ""
	if len(names) == 0 && len(hosts) > 0 && limited {
		return nil, model.UserError("No host that needs that is known to be within this job's limit. Nothing was requested. A check of the job with updates: true finds its hosts.")
	}
	if len(names) == 0 {
		return nil, model.UserError("No host of this job is known to need that. Nothing was requested.")
	}
	return names, nil
}

// keepUnused is how long the answers stay after their job has stopped collecting them, so that a
// mistake in volant.yml does not reset the ages.
const keepUnused = 30 * 24 * time.Hour

// Forget deletes the answers of jobs that are gone, and the updates that no host lacks.
func (s *Service) Forget(ctx context.Context, now time.Time) error {
	ctx = model.Unrestricted(ctx)
	asked, err := s.DB.JobsAskedForUpdates(ctx)
	if err != nil {
		return err
	}
	all, unread := s.jobs(ctx)
	for _, j := range all {
		if j.MaxAge > 0 {
			delete(asked, j.FullName())
		}
	}

	return s.DB.Update(ctx, func(tx *store.Tx) error {
		for name, last := range asked {
			project, job, _ := strings.Cut(name, "/")
			if unread[project] || now.Sub(last) < keepUnused {
				continue
			}
			if err := tx.DeleteJobUpdates(ctx, project, job); err != nil {
				return err
			}
		}
		return tx.DeleteUnusedPackageUpdates(ctx)
	})
}
