package gate

import (
	"context"
	"os"
	"path/filepath"

	"volant/hostagent/proc"
)

// packagesMarker is the pattern of the files in the private directory that stand for sub-tasks
// which go on changing packages after the gate has closed.
const packagesMarker = "packages-*"

// AwaitsPackages reports whether a guard's private directory has the marker of such a sub-task.
func AwaitsPackages(private string) bool {
	markers, _ := filepath.Glob(filepath.Join(private, packagesMarker)) // the pattern is valid
	return len(markers) > 0
}

// awaitPackages returns when a sub-task can be canceled without interrupting a package manager.
func awaitPackages(ctx context.Context, private string, changesPackages func() bool) {
	if !changesPackages() {
		return
	}
	if marker, err := os.CreateTemp(private, packagesMarker); err == nil {
		_ = marker.Close()
		defer os.Remove(marker.Name()) //nolint:errcheck // the guard removes the directory
	}
	proc.AwaitPackages(changesPackages, ctx.Done())
}
