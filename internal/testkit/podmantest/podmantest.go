// Package podmantest keeps the images and containers of a test apart from those of the machine.
package podmantest

import (
	"os"
	"os/exec"
	"slices"
	"testing"

	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"
)

// Store returns the options of podman for a new store, which is removed with its containers when
// the test ends. They select runc, because crun does not support machines with both versions of
// cgroups.
func Store(t *testing.T) []string {
	t.Helper()
	testneed.Programs(t, "podman", "runc")
	dir, err := os.MkdirTemp("", "volant-image-") //nolint:usetesting // podman limits the length of these paths
	if err != nil {
		t.Fatal(err)
	}
	options := []string{
		"--root", dir + "/root", "--runroot", dir + "/run", "--tmpdir", dir + "/tmp", "--network-config-dir", dir + "/net",
		"--storage-driver", "overlay", "--runtime", "runc", "--cgroup-manager", "cgroupfs", "--events-backend", "none",
		"--storage-opt", "overlay.skip_mount_home=true", // the last of several podman processes may leave that mount behind
	}
	t.Cleanup(func() {
		remove := exec.Command("podman", slices.Concat(options, []string{"rm", "--all", "--force", "--time", "0"})...)
		if out, err := remove.CombinedOutput(); err != nil {
			t.Errorf("removing the containers: %v\n%s", err, out)
		}
		// The podman process that cleans up after a container may still create its lock files.
		testwait.Until(t, "the removal of "+dir, func() bool { return os.RemoveAll(dir) == nil })
	})
	return options
}

// Confined returns the arguments that start a container with no privileges, in which only volumes
// are writable.
func Confined(args ...string) []string {
	return append([]string{
		"run", "--pull=never", "--read-only", "--read-only-tmpfs=false", "--cap-drop=all", "--security-opt=no-new-privileges",
		"--ulimit=nofile=4096", "--ulimit=nproc=4096", // podman's defaults may exceed the hard limits of the test
	}, args...)
}
