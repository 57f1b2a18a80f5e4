package settings

import (
	"fmt"
	"maps"
	"slices"

	"volant/controller/server/model"
)

// Playbooks run code on the server. Whoever can commit to a project can therefore read the secrets
// of each project with the same user, and of all projects if it runs as the server's user.

// exposes reports whether the committers of p can read the secrets of another project, although
// the settings do not trust them.
func (p Project) exposes(other Project) bool {
	return !p.Trusted && (p.User == "" || p.User == other.User)
}

// standing orders what a team may do in a project.
type standing int

const (
	hasNoRights standing = iota
	onlyViews
	actsOnSomeJobs
	actsOnAllJobs
)

// standingOf returns the standing of a team. Roles may give any team all rights in a project
// without access.
func standingOf(policy model.Policy, project, team string) standing {
	if !policy.Restricts(project) {
		return actsOnAllJobs
	}
	highest := hasNoRights
	for _, g := range policy.Restricted[project] {
		switch {
		case g.Team != team:
		case g.Rights == model.RightView:
			highest = max(highest, onlyViews)
		case g.Job != "":
			highest = max(highest, actsOnSomeJobs)
		default:
			highest = actsOnAllJobs
		}
	}
	return highest
}

// checkIsolation refuses a project through which a team could read the secrets of a project in
// which access gives it less.
func (s *Settings) checkIsolation() error {
	policy := s.Policy()
	if len(policy.Teams) < 2 || len(policy.Restricted) == 0 { // no team is separated from another
		return nil
	}

	names, teams := slices.Sorted(maps.Keys(s.Projects)), slices.Sorted(maps.Keys(policy.Teams))
	for _, name := range names {
		for _, other := range names {
			if other == name || !s.Projects[name].exposes(s.Projects[other]) {
				continue
			}
			i := slices.IndexFunc(teams, func(team string) bool { return standingOf(policy, name, team) > standingOf(policy, other, team) })
			if i >= 0 {
				return fmt.Errorf("projects.%s: anyone who can commit to it can read the secrets of the project %s, in which the team %s has fewer rights; "+
					"give it a system user of its own, such as \"user: volant-%[1]s\", "+
					"or add \"trusted: true\" if its committers may read and change everything on the server", name, other, teams[i])
			}
		}
	}
	return nil
}

// NotIsolated says why the access of a project does not hold against those who can commit, or
// returns "". It names no other project.
func (s *Settings) NotIsolated(name string) string {
	p := s.Projects[name]
	if p.Access == nil {
		return ""
	}
	const intro = "Access does not isolate the project "
	if p.User == "" && !p.Trusted {
		return intro + name + ": it has no dedicated user, so anyone who can commit to it can read and change everything on the server."
	}
	for other, o := range s.Projects {
		if other != name && o.exposes(p) {
			return intro + name + ": another project runs as the same user or as the server's user, so anyone who can commit to that project can read this one."
		}
	}
	return ""
}
