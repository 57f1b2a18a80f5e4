package model

import (
	"context"
	"strings"
)

// Owner identifies what a run and its derived data belong to: "PROJECT/JOB" for a job of the server,
// "PROJECT/" for the project as a whole, and "" for what belongs to no project.
type Owner string

// OwnerOf returns the owner for a project and a job. Both may be empty.
func OwnerOf(project, job string) Owner {
	if project == "" {
		return ""
	}
	return Owner(project + "/" + job)
}

// MayOn is May for an owner. A malformed owner stands for an unknown project.
func (p *Permissions) MayOn(rights Rights, o Owner) bool {
	project, job, ok := strings.Cut(string(o), "/")
	if !ok && o != "" {
		return p.MayEverywhere(rights)
	}
	return p.May(rights, project, job)
}

// MayEverywhere reports whether the caller has the rights on every project and on what belongs to none.
func (p *Permissions) MayEverywhere(rights Rights) bool {
	if p == nil {
		return true
	}
	has := p.Others & p.Unassigned
	for _, r := range p.Projects {
		has &= r.Project
	}
	return has&rights == rights
}

// Unrestricted returns a context whose queries see everything. It is for work that a request
// starts on behalf of the server, and for results that callers share.
func Unrestricted(ctx context.Context) context.Context { return WithPermissions(ctx, nil) }

// Sender is the origin that is stored with a reported run: the name of the user, who may renew the
// token, and on a second line the token's project if it has one.
func (u *User) Sender() string {
	if u.TokenProject == "" {
		return u.Name
	}
	return u.Name + "\n" + u.TokenProject
}

// SplitSender returns the parts of User.Sender.
func SplitSender(sender string) (user, project string) {
	user, project, _ = strings.Cut(sender, "\n")
	return user, project
}
