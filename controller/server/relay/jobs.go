package relay

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/runspec"
)

const maxJobs = 50 // of a host

func invalid(format string, args ...any) error { return auth.InputError(fmt.Sprintf(format, args...)) }

// sees reports whether volant.enrolled of a project has the hosts that are assigned to another, or to none.
func sees(set *settings.Settings, project, assigned string) bool {
	return project == assigned || assigned == "" && set.Projects[project].Access == nil
}

// findJob returns the job with the name PROJECT/JOB, or the only one with the name JOB.
func (h *Hosts) findJob(ctx context.Context, name string) (project string, job *jobs.Job, _ error) {
	for candidate := range h.Projects.Settings.Current().Projects {
		for _, j := range h.Projects.KnownJobs(candidate) {
			if name != j.Name && name != candidate+"/"+j.Name || !model.PermissionsFrom(ctx).May(model.RightView, candidate, j.Name) {
				continue
			}
			if job != nil {
				return "", nil, invalid("Several projects have a job %s. Specify it as PROJECT/JOB.", name)
			}
			project, job = candidate, j
		}
	}
	if job == nil {
		return "", nil, invalid("There is no job %.220q.", name)
	}
	return project, job, nil
}

// checkJobs returns the full names of jobs in their order, if the caller may let them converge on
// hosts that are assigned to a project.
func (h *Hosts) checkJobs(ctx context.Context, names []string, assigned string) (full []string, _ error) {
	if len(names) > maxJobs {
		return nil, invalid("A host can have at most %d jobs.", maxJobs)
	}
	for _, given := range names {
		project, j, err := h.findJob(ctx, given)
		if err != nil {
			return nil, err
		}
		name := project + "/" + j.Name
		switch {
		case !model.PermissionsFrom(ctx).May(model.RightRun, project, j.Name):
			return nil, invalid("You may not run the job %s.", name)
		case !j.Converge.On:
			return nil, invalid("The job %s does not have converge.", name)
		case !slices.Contains(runspec.Values(j.Inventory), jobs.Enrolled):
			return nil, invalid("The job %s does not use the inventory %s.", name, jobs.Enrolled)
		case !sees(h.Projects.Settings.Current(), project, assigned):
			return nil, invalid("The job %s cannot see these hosts. Assign them to the project %s.", name, project)
		}
		full = append(full, name)
	}
	return distinct(full), nil
}

func sorted(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }

// distinct returns the first of equal items, in their order.
func distinct(list []string) (out []string) {
	for _, item := range list {
		if !slices.Contains(out, item) {
			out = append(out, item)
		}
	}
	return out
}

// JobChange returns the jobs that a host is to have, given those that it has.
type JobChange func(have []string) ([]string, error)

// SetJobs replaces the jobs of a host.
func SetJobs(names []string) JobChange {
	return func([]string) ([]string, error) { return names, nil }
}

// AddJobs adds to the jobs of a host.
func AddJobs(names []string) JobChange {
	return func(have []string) ([]string, error) { return slices.Concat(have, names), nil }
}

// RemoveJobs takes jobs from a host, also those that do not exist any more.
func RemoveJobs(names []string) JobChange {
	return func(have []string) ([]string, error) {
		rest := slices.Clone(have)
		for _, name := range names {
			named := func(job string) bool { return job == name || strings.HasSuffix(job, "/"+name) }
			if !slices.ContainsFunc(have, named) {
				return nil, invalid("The host is not admitted to the job %.220q.", name)
			}
			rest = slices.DeleteFunc(rest, named)
		}
		return rest, nil
	}
}

// Admit changes the jobs that may converge on some hosts. It changes all of them or none.
func (h *Hosts) Admit(ctx context.Context, names []string, change JobChange) error {
	var before, after []model.EnrolledHost
	for _, name := range sorted(names) { // outside the transaction, because it reads the files of projects
		host, err := h.DB.EnrolledHostNamed(ctx, name)
		if host == nil {
			return cmp.Or(err, fmt.Errorf("%.220s: %w", name, missingHost(ctx, h.DB.Reader, name)))
		}
		before = append(before, *host)
		if host.Jobs, err = h.changedJobs(ctx, host, change); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		after = append(after, *host)
	}
	defer h.Changed()
	return h.DB.UpdateEnrolled(ctx, func(tx *store.Tx) error {
		for i, host := range after {
			if same, err := tx.SetEnrolledHostJobs(ctx, before[i], host.Jobs); !same {
				return cmp.Or(err, invalid("The host %s has changed in the meantime. Try again.", host.Name))
			}
			if err := auth.Audit(ctx, tx, "host admitted", host.Name, "jobs: "+cmp.Or(strings.Join(host.Jobs, ", "), "none")); err != nil {
				return err
			}
		}
		return nil
	})
}

func (h *Hosts) changedJobs(ctx context.Context, host *model.EnrolledHost, change JobChange) ([]string, error) {
	if host.ByRun {
		return nil, invalid("A run has added this host, so it is not in %s.", jobs.Enrolled)
	}
	wanted, err := change(host.Jobs)
	if err != nil {
		return nil, err
	}
	var list []string
	for _, name := range wanted {
		full := []string{name}
		if !slices.Contains(host.Jobs, name) { // a job that the host has may no longer exist
			if full, err = h.checkJobs(ctx, full, host.Project); err != nil {
				return nil, err
			}
		}
		if list = distinct(append(list, full...)); len(list) > maxJobs {
			return nil, invalid("A host can have at most %d jobs.", maxJobs)
		}
	}
	return list, nil
}
