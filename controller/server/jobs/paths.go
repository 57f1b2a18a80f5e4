package jobs

import (
	"fmt"
	"strings"
)

// CheckPaths returns an error if one of a job's files is missing in a directory, or leads out of it.
// It skips inventories that are lists of hosts.
func CheckPaths(dir string, paths []string) error {
	for _, path := range paths {
		if why := inside(dir, path); why != "" && !strings.Contains(path, ",") && path != Enrolled {
			return fmt.Errorf("%s %s", path, why)
		}
	}
	return nil
}
