package settings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"volant/controller/project/yamlfile"
	"volant/controller/server/auth"
	"volant/controller/server/model"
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
	if s.OIDC != nil {
		for _, entry := range slices.Sorted(maps.Keys(s.OIDC.Groups)) {
			if err := s.OIDC.CheckEntry(entry, s.URL); err != nil {
				line, column := f.KeyPosition("oidc", "groups", entry)
				f.Wrong(line, column, "oidc.groups: %s.", err)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.Teams)) {
		t := s.Teams[name]
		if _, both := s.Groups[name]; both {
			f.Wrong(t.Line, t.Column, "teams.%s is also defined under groups. List its users under teams.%[1]s.users.", name)
		}
		if slices.Contains(slices.Concat([]string{name}, t.Value.Users, t.Value.OIDC, t.Value.LDAP), "") {
			f.Wrong(t.Line, t.Column, "teams.%s has an empty name or entry.", name)
		} else if err := storeNames(t.Value.Users); err != nil {
			f.Wrong(t.Line, t.Column, "teams.%s.users: %s", name, err)
		}
		for _, group := range t.Value.OIDC {
			if err := s.OIDC.CheckGroup(group); err != nil {
				f.Wrong(t.Line, t.Column, "teams.%s.oidc: %s.", name, err)
			}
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

// storeGroups applies storeNames to groups.
func (s *Settings) storeGroups() error {
	for _, name := range slices.Sorted(maps.Keys(s.Groups)) {
		if err := storeNames(s.Groups[name]); err != nil {
			return fmt.Errorf("groups.%s: %w", name, err)
		}
	}
	return nil
}

// storeNames replaces the names of members with the form that accounts have, so that Dora is dora.
// It refuses a name that no account can have.
func storeNames(names []string) error {
	for i, typed := range names {
		name, err := auth.NameOf(typed)
		if err != nil {
			return fmt.Errorf("%.100q cannot be the name of a user. %w", typed, err)
		}
		names[i] = name
	}
	return nil
}
