package model

import (
	"context"
	"fmt"
)

// Rights is a set of things that a user may do with a project or a job.
type Rights uint8

// The rights that access grants in server.yml.
const (
	RightView Rights = 1 << iota
	RightRun
	RightApprove
	RightAdhoc

	AllRights = RightView | RightRun | RightApprove | RightAdhoc
)

// ProjectRights are a user's rights in one project.
type ProjectRights struct {
	Project Rights            // on the project and all its jobs
	Jobs    map[string]Rights // in addition, by job name
}

// Permissions are what one caller may see and do. Nil allows everything, for the server itself.
// They are never modified.
type Permissions struct {
	Projects   map[string]ProjectRights
	Others     Rights // on projects that are not in Projects, such as removed ones
	Unassigned Rights // on hosts and runs that belong to no project
}

// May reports whether the caller has all the rights on a job. An empty job means the whole
// project, and an empty project means what belongs to none.
func (p *Permissions) May(rights Rights, project, job string) bool {
	if p == nil {
		return true
	}
	has := p.Others
	if r, ok := p.Projects[project]; ok {
		has = r.Project | r.Jobs[job]
	} else if project == "" {
		has = p.Unassigned
	}
	return has&rights == rights
}

// SeesProject reports whether the caller may view the project or at least one of its jobs.
func (p *Permissions) SeesProject(project string) bool {
	if p.May(RightView, project, "") {
		return true
	}
	for _, r := range p.Projects[project].Jobs {
		if r&RightView != 0 {
			return true
		}
	}
	return false
}

// SeesAll reports whether nothing is hidden from the caller.
func (p *Permissions) SeesAll() bool {
	if p == nil {
		return true
	}
	for _, r := range p.Projects {
		if r.Project&RightView == 0 {
			return false
		}
	}
	return p.Others&p.Unassigned&RightView != 0
}

// Key is equal for equal permissions, and empty for those that see everything. Caches of what is
// visible include it in their keys.
func (p *Permissions) Key() string {
	if p.SeesAll() {
		return ""
	}
	return fmt.Sprintf("%#v", *p) // fmt sorts maps
}

type permissionsKey struct{}

// WithPermissions returns a context whose queries return only what p may view.
func WithPermissions(ctx context.Context, p *Permissions) context.Context {
	return context.WithValue(ctx, permissionsKey{}, p)
}

// PermissionsFrom returns the permissions of a context. They are nil for the server's background work.
func PermissionsFrom(ctx context.Context) *Permissions {
	p, _ := ctx.Value(permissionsKey{}).(*Permissions)
	return p
}
