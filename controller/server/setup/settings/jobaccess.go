package settings

// HasJobAccess reports whether a team has a right on just this job of the project.
func (p Project) HasJobAccess(job string) bool {
	if p.Access == nil {
		return false
	}
	_, listed := p.Access.Jobs[job]
	return listed
}
