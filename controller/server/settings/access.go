package settings

import (
	"cmp"
	"maps"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/yamlfile"
	"volant/internal/suggest"
)

// TeamNames lists teams, with their places in the file.
type TeamNames []yamlfile.At[string]

// JobAccess lists the teams that have each right on a job.
type JobAccess struct {
	View    TeamNames `yaml:"view"`
	Run     TeamNames `yaml:"run"`
	Approve TeamNames `yaml:"approve"`
}

// Access restricts a project to the teams that it lists.
type Access struct {
	JobAccess `yaml:",inline"`     // on all jobs
	Adhoc     TeamNames            `yaml:"adhoc"`
	Jobs      map[string]JobAccess `yaml:"jobs"`
}

// each calls do for every team that is named.
func (a *Access) each(do func(team *yamlfile.At[string], job string, right model.Rights)) {
	list := func(teams TeamNames, job string, right model.Rights) {
		for i := range teams {
			do(&teams[i], job, right)
		}
	}
	lists := func(j JobAccess, job string) {
		list(j.View, job, model.RightView)
		list(j.Run, job, model.RightRun)
		list(j.Approve, job, model.RightApprove)
	}
	lists(a.JobAccess, "")
	list(a.Adhoc, "", model.RightAdhoc)
	for _, job := range slices.Sorted(maps.Keys(a.Jobs)) {
		lists(a.Jobs[job], job)
	}
}

// Policy returns the teams and grants. Every entry of groups is a team too.
func (s *Settings) Policy() model.Policy {
	p := model.Policy{Teams: map[string]model.Team{}, Restricted: map[string][]model.Grant{}}
	for name, users := range s.Groups {
		p.Teams[name] = model.Team{Users: users}
	}
	for name, team := range s.Teams {
		p.Teams[name] = team.Value
	}
	for name, project := range s.Projects {
		if project.Access == nil {
			p.Open = append(p.Open, name)
			continue
		}
		p.Restricted[name] = nil
		project.Access.each(func(team *yamlfile.At[string], job string, right model.Rights) {
			p.Restricted[name] = append(p.Restricted[name], model.Grant{Team: team.Value, Job: job, Rights: right})
		})
	}
	return p
}

// checkAccess reports the errors in teams and access to f. It then clears their places, so that
// settings compare equal when only lines have moved.
func (s *Settings) checkAccess(f *yamlfile.File) {
	for _, name := range slices.Sorted(maps.Keys(s.Teams)) {
		t := s.Teams[name]
		if _, both := s.Groups[name]; both {
			f.Wrong(t.Line, t.Column, "teams.%s is also defined under groups. List its users under teams.%[1]s.users.", name)
		}
		if slices.Contains(slices.Concat([]string{name}, t.Value.Users, t.Value.OIDC, t.Value.LDAP), "") {
			f.Wrong(t.Line, t.Column, "teams.%s has an empty name or entry.", name)
		}
		s.Teams[name] = yamlfile.At[model.Team]{Value: t.Value}
	}
	teams := slices.Sorted(maps.Keys(s.Policy().Teams))
	for _, name := range slices.Sorted(maps.Keys(s.Projects)) {
		access := s.Projects[name].Access
		if access == nil {
			continue
		}
		if _, ok := access.Jobs[""]; ok {
			f.Wrong(0, 0, "projects.%s.access.jobs has an empty job name.", name)
		}
		access.each(func(team *yamlfile.At[string], _ string, _ model.Rights) {
			if !slices.Contains(teams, team.Value) {
				end := cmp.Or(suggest.Meant(team.Value, teams), ".")
				f.Wrong(team.Line, team.Column, "projects.%s.access: the team %q is not defined under teams or groups%s", name, team.Value, end)
			}
			team.Line, team.Column = 0, 0
		})
	}
}

// NotIsolated says why the access of a project does not hold against those who can commit, or
// returns "". It names no other project.
func (s *Settings) NotIsolated(name string) string {
	p := s.Projects[name]
	if p.Access == nil {
		return ""
	}
	const intro = "Access does not isolate the project "
	if p.User == "" {
		return intro + name + ": it has no dedicated user, so anyone who can commit to it can read and change everything on the server."
	}
	for other, o := range s.Projects {
		if other != name && (o.User == "" || o.User == p.User) {
			return intro + name + ": another project runs as the same user or as the server's user, so anyone who can commit to that project can read this one."
		}
	}
	return ""
}
