package model

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// Grant gives a team rights on a project, or on one of its jobs.
type Grant struct {
	Team   string
	Job    string // "" for the whole project
	Rights Rights
}

// Policy is what server.yml says about teams and access. The zero value leaves everything to roles.
type Policy struct {
	Teams map[string]Team
	// Restricted has the grants of the projects that have access. Without any, only administrators have rights.
	Restricted map[string][]Grant
	Open       []string // the other projects
	// WereRestricted are the projects that have had access, including removed ones.
	WereRestricted []string
}

// SharesViewers reports whether every team that has access to a job also has access to another job of its project.
func (p Policy) SharesViewers(project, job, other string) bool {
	grants := p.Restricted[project]
	return !slices.ContainsFunc(grants, func(g Grant) bool {
		return g.Job == job && !slices.ContainsFunc(grants, func(o Grant) bool { return o.Team == g.Team && (o.Job == "" || o.Job == other) })
	})
}

// Restricts reports whether a project has access.
func (p Policy) Restricts(project string) bool {
	_, ok := p.Restricted[project]
	return ok
}

// TeamsOf returns the names of a user's teams, sorted.
func (p Policy) TeamsOf(u *User) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(p.Teams)), func(name string) bool { return !p.Teams[name].Has(u) })
}

// Permissions returns what a user may do. Nil stands for an anonymous caller, who may view what
// is not restricted, as far as a route needs no login. The result is never nil.
func (p Policy) Permissions(u *User) *Permissions {
	u = cmp.Or(u, &User{Role: Viewer, Unconfirmed: true})
	role, limit := cmp.Or(u.FullRole, u.Role), AllRights
	if !role.Valid() {
		return &Permissions{}
	}
	switch u.Scope {
	case ScopeRead, ScopeMetrics:
		limit = RightView
	case ScopePlan:
		limit = RightView | RightRun
	}
	byRole := map[Role]Rights{Viewer: RightView, Operator: AllRights, Administrator: AllRights}[role] & limit
	out := &Permissions{Others: byRole, Unassigned: byRole}
	if role == Administrator || len(p.Restricted)+len(p.WereRestricted) == 0 {
		return out
	}
	out.Others = 0 // a project that was removed or renamed may have been restricted
	out.Projects = map[string]ProjectRights{}
	for _, name := range p.Open {
		out.Projects[name] = ProjectRights{Project: byRole}
	}
	teams := p.TeamsOf(u)
	for name, grants := range p.Restricted {
		r := ProjectRights{Jobs: map[string]Rights{}}
		for _, g := range grants {
			rights := (g.Rights | RightView) & limit
			switch {
			case !slices.Contains(teams, g.Team):
			case g.Job == "":
				r.Project |= rights
			default:
				r.Jobs[g.Job] |= rights
			}
		}
		out.Projects[name] = r
	}
	return out
}

// MayAnywhere reports whether the caller has one of the rights on some project or job.
func (p *Permissions) MayAnywhere(rights Rights) bool {
	if p == nil {
		return true
	}
	has := p.Others | p.Unassigned
	for _, r := range p.Projects {
		has |= r.Project
		for _, job := range r.Jobs {
			has |= job
		}
	}
	return has&rights != 0
}

// String lists the rights as server.yml names them.
func (r Rights) String() string {
	var names []string
	for i, name := range []string{"view", "run", "approve", "adhoc"} {
		if r&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, ", ")
}
