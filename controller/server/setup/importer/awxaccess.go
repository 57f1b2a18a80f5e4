package importer

import (
	"cmp"
	"slices"
	"sync"
)

// Types of AWX objects.
const (
	awxTemplate     = "job_template"
	awxWorkflow     = "workflow_job_template"
	awxOrganization = "organization"
)

// team is an entry of teams in server.yml: an AWX team, or one user with roles.
type team struct {
	name, about string
	users       []string
	roles       map[role]bool
	used        bool
}

// role is an AWX role on an object.
type role struct{ name, kind, id string }

// grants are the names of teams by right.
type grants map[string][]string

// jobRoles lists, by type of template and by right, the roles that give the right: those on the
// template, and those on its organization.
var jobRoles = sync.OnceValue(func() map[string]map[string][2][]string {
	return map[string]map[string][2][]string{
		awxTemplate: {
			"view": {{"Read"}, {"Auditor"}},
			"run":  {{"Admin", "Execute"}, {"Admin", "Execute", "Job Template Admin"}},
		},
		awxWorkflow: {
			"view":    {{"Read", "Approve"}, {"Auditor", "Approve"}},
			"run":     {{"Admin", "Execute"}, {"Admin", "Execute", "Workflow Admin"}},
			"approve": {{"Admin", "Approve"}, {"Admin", "Approve", "Workflow Admin"}},
		},
	}
})

// systemAuditor may view everything.
var systemAuditor = role{name: "System Auditor"}

// has reports whether the team has one of the roles on an object or on its organization.
func (t *team) has(roles [2][]string, kind, id string) bool {
	return slices.ContainsFunc(roles[0], func(name string) bool { return t.roles[role{name, kind, id}] }) ||
		slices.ContainsFunc(roles[1], func(name string) bool { return t.roles[role{name, awxOrganization, organizationOf(id)}] })
}

// readTeams reads the teams and users, with their roles.
func (a *awx) readTeams() {
	byID := map[string]*team{}
	for _, o := range a.top.objects("teams") {
		name, id := identity(o)
		byID[id] = a.addTeam(name, "the team "+name+" of the organization "+organizationOf(id))
		byID[id].used = true
		a.readRoles(byID[id], "team "+name, o, nil)
	}
	var admins []string
	for _, o := range a.top.objects("users") {
		name := o.text("username")
		if name == "" {
			continue
		}
		t := a.addTeam("user-"+name, "the roles of the user "+name)
		t.users = []string{name}
		t.roles[systemAuditor] = o.flag("is_system_auditor")
		a.readRoles(t, "user "+name, o, byID)
		if o.flag("is_superuser") {
			admins = append(admins, name)
		}
	}
	if len(a.teams) == 0 {
		a.note("access", "The export has no users or teams, so the roles of the server decide who may view and run the jobs.")
		return
	}
	a.note("users", "Accounts are not converted. Invite the users under their AWX names with the role member, or add their LDAP or OpenID Connect groups to the teams.")
	a.note("access", "Anyone who can run a job can also narrow its limit and choose check mode.")
	a.noteNames("users", "Invite the superusers as administrators: %s.", admins)
}

func (c *conversion) addTeam(title, about string) *team {
	t := &team{name: c.teamNames.free(slug(title), "-"), about: line(about), roles: map[role]bool{}}
	c.teams = append(c.teams, t)
	return t
}

// readRoles reads the roles of a team or a user. A user joins the teams that the roles name.
func (a *awx) readRoles(t *team, about string, o *object, teams map[string]*team) {
	var omitted []string
	for _, r := range o.object("related").objects("roles") {
		name, on := r.text("name"), r.object("content_object")
		title, id := identity(on)
		kind := on.text("type")
		t.roles[role{name, kind, id}] = true
		switch member := name == "Member" || name == "Admin"; {
		case kind == "":
			t.roles[systemAuditor] = t.roles[systemAuditor] || name == systemAuditor.name
		case kind == "team" && member && teams[id] != nil:
			if !slices.Contains(teams[id].users, t.users[0]) {
				teams[id].users = append(teams[id].users, t.users[0])
			}
		case kind == awxTemplate || kind == awxWorkflow:
		case kind == awxOrganization && slices.Contains([]string{"Member", "Read", "Admin", "Auditor", "Execute", "Approve", "Job Template Admin", "Workflow Admin"}, name):
		default:
			omitted = append(omitted, name+" of the "+kind+" "+title)
		}
	}
	a.noteNames(about, "These roles grant no right on a job and were omitted: %s.", omitted)
}

// holders returns the teams that have a right on the template of a job.
func (a *awx) holders(j *job, right string) (out []*team) {
	for _, t := range a.teams {
		if t.has(jobRoles()[j.kind][right], j.kind, j.id) {
			out = append(out, t)
		}
	}
	return out
}

// approvers returns the name of the group that approves the runs of a workflow.
func (a *awx) approvers(j *job) string {
	if !a.restricted {
		a.groups["approvers"] = true
		return "approvers"
	}
	var users []string
	for _, t := range a.holders(j, "approve") {
		users = append(users, t.users...)
	}
	t := a.addTeam(j.name+" approvers", "the users who may approve the workflow "+j.name)
	slices.Sort(users)
	t.users, t.used = slices.Compact(users), true
	if len(users) == 0 {
		j.note("No user has a role that can approve it. Add users to the team %s.", t.name)
	}
	return t.name
}

// grant restricts a project to the teams with roles on its templates. Roles on an AWX project give
// no right on its templates, so they grant nothing.
func (a *awx) grant(p *project) {
	p.access = map[string]grants{"": {}}
	give := func(job, right string, t *team) {
		if all := p.access[""]; slices.Contains(all["run"], t.name) || slices.Contains(all[right], t.name) {
			return
		}
		if p.access[job] == nil {
			p.access[job] = grants{}
		}
		if !slices.Contains(p.access[job][right], t.name) {
			p.access[job][right], t.used = append(p.access[job][right], t.name), true
		}
	}
	for _, t := range a.teams {
		onAll := func(name string) bool {
			return !slices.ContainsFunc(p.jobs, func(j *job) bool { return !t.roles[role{name, awxOrganization, organizationOf(j.id)}] })
		}
		if onAll("Admin") {
			give("", "run", t)
		} else if onAll("Auditor") || t.roles[systemAuditor] {
			give("", "view", t)
		}
	}
	for _, j := range p.jobs {
		for _, t := range a.holders(j, "view") {
			give(j.name, "view", t)
		}
		for _, t := range a.holders(j, "run") {
			if j.scheduled { // it may have an inventory or credentials that the team cannot choose
				give(j.name, "view", t)
			} else {
				give(j.name, "run", t)
			}
		}
		if name := cmp.Or(j.approve, j.stepApprovers); name != "" {
			give(j.name, "approve", &team{name: name})
		}
	}
}

// accessNode is the access of a project as server.yml has it.
func (p *project) accessNode() *mapping {
	node := func(g grants) *mapping {
		m := newMapping()
		for _, right := range []string{"view", "run", "approve"} {
			m.inline(right, g[right])
		}
		return m
	}
	top, jobs := node(p.access[""]), newMapping()
	for _, name := range sortedKeys(p.access)[1:] {
		jobs.add(name, node(p.access[name]).flow())
	}
	top.set("jobs", jobs)
	return top
}
