package projects

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
)

// Visible returns the projects and jobs that the caller may view, sorted by name. Errors and
// warnings can name any job, so they require the right to view the whole project.
func (m *Manager) Visible(ctx context.Context) (out []*Project) {
	may := model.PermissionsFrom(ctx)
	for _, whole := range m.List() {
		if !may.SeesProject(whole.Name) {
			continue
		}
		p := *whole
		if may.May(model.RightView, p.Name, "") {
			p.Warnings = slices.Concat(p.Warnings, m.accessWarnings(whole))
		} else {
			p.Errors, p.Warnings = nil, nil
			p.Jobs = slices.DeleteFunc(slices.Clone(p.Jobs), func(j *jobs.Job) bool { return !may.May(model.RightView, p.Name, j.Name) })
		}
		out = append(out, &p)
	}
	return out
}

// VisibleJob is Job for a caller. A job that the caller may not view does not exist.
func (m *Manager) VisibleJob(ctx context.Context, project, name string) (*jobs.Job, error) {
	if !model.PermissionsFrom(ctx).May(model.RightView, project, name) {
		return (&Project{Name: project}).Job(name)
	}
	return m.Job(project, name)
}

// accessWarnings says where the access of a project does not do what it seems to, and what the settings lack for its jobs.
func (m *Manager) accessWarnings(p *Project) (out []string) {
	set := m.Settings.Current()
	if text := set.NotIsolated(p.Name); text != "" {
		out = append(out, text)
	}
	if len(p.Jobs) > 0 { // otherwise they are not known
		out = append(out, GrantWarnings(set.Policy(), p.Name, p.Jobs)...)
	}
	for _, r := range UnknownReferences(set, p.Name, p.Jobs) {
		out = append(out, r.Position()+": "+r.Text)
	}
	return out
}

// GrantWarnings compares the grants on a project with its jobs.
func GrantWarnings(policy model.Policy, project string, list []*jobs.Job) (out []string) {
	grants, restricted := policy.Restricted[project]
	if !restricted {
		return nil
	}
	unknown := map[string]bool{}
	for _, g := range grants {
		unknown[g.Job] = true
	}
	delete(unknown, "")
	for _, j := range list {
		delete(unknown, j.Name)
		approves := func(g model.Grant) bool { return g.Rights == model.RightApprove && (g.Job == "" || g.Job == j.Name) }
		team := j.Approve
		if teams := j.Approvals(); team == "" && teams != nil {
			team = teams[0].Value
		}
		if team != "" && !slices.ContainsFunc(grants, approves) {
			out = append(out, fmt.Sprintf("Only administrators in the team %s can approve runs of %s/%s: access grants approve to no team.", team, project, j.Name))
		}
	}
	for _, job := range slices.Sorted(maps.Keys(unknown)) {
		out = append(out, fmt.Sprintf("projects.%s.access grants rights on the job %q, which does not exist.", project, job))
	}
	return out
}
