package queue

import (
	"fmt"
	"slices"

	"volant/controller/server/model"
)

// RefuseRight says why a user lacks a right on a job, by role or by access. It does not consider volant.yml.
func RefuseRight(p model.Policy, u *model.User, right model.Rights, project, job string) string {
	switch {
	case u != nil && p.Permissions(u).May(right, project, job):
		return ""
	case u != nil && p.Restricts(project):
		return fmt.Sprintf("This requires the right %s on %s/%s, which %s does not have.", right, project, job, u.Name)
	}
	return "This requires the role operator."
}

// RefuseCommand says why the adhoc groups of a volant.yml exclude a user who has the right. With
// access they only narrow the grant, so none excludes nobody. Without it they are the grant.
func RefuseCommand(p model.Policy, u *model.User, project string, groups []string) string {
	if u.Role.May(model.Administrator) || len(groups) == 0 && p.Restricts(project) ||
		slices.ContainsFunc(groups, func(g string) bool { return p.Teams[g].Has(u) }) {
		return ""
	}
	return fmt.Sprintf("%s is not allowed to run commands on the hosts of %s. The allowed groups are listed under adhoc in its volant.yml.", u.Name, project)
}

// RightToRequest returns the right that a request with these options requires.
func RightToRequest(o model.Options) model.Rights {
	if o.Adhoc() {
		return model.RightAdhoc
	}
	return model.RightRun
}
