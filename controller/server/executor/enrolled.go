package executor

import (
	"os"
	"path/filepath"

	"volant/controller/server/datadir"
)

// enrolledArgs returns the options for volant.enrolled: the hosts of the project and, unless it
// has access, the unassigned ones.
func (e *Executor) enrolledArgs(project string) []string {
	dir := e.Projects.StateDir(project)
	own := filepath.Join(dir, datadir.EnrolledByProject, project+".yml")
	if e.Settings.Current().Projects[project].Access != nil {
		return []string{"--inventory", own}
	}
	args := []string{"--inventory", filepath.Join(dir, datadir.Enrolled)}
	if _, err := os.Lstat(own); err == nil {
		args = append(args, "--inventory", own)
	}
	return args
}
