package image

import (
	"context"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"
)

var archive = flag.String("archive", "", "the archive that make image wrote; by default, the test builds one with the program in VOLANT_BIN")

const image = "localhost/volant"

// podman has the image in a store of its own. It uses runc, because crun does not support machines with both versions of cgroups.
type podman struct {
	t       *testing.T
	archive string
	options []string
}

func loadImage(t *testing.T) *podman {
	t.Helper()
	testneed.Programs(t, "podman", "runc")
	dir, err := os.MkdirTemp("", "volant-image-") //nolint:usetesting // podman limits the length of these paths
	if err != nil {
		t.Fatal(err)
	}
	p := &podman{t: t, archive: *archive, options: []string{
		"--root", dir + "/root", "--runroot", dir + "/run", "--tmpdir", dir + "/tmp", "--network-config-dir", dir + "/net",
		"--storage-driver", "overlay", "--runtime", "runc", "--cgroup-manager", "cgroupfs", "--events-backend", "none",
		"--storage-opt", "overlay.skip_mount_home=true", // the last of several podman processes may leave that mount behind
	}}
	t.Cleanup(func() {
		if out, code := p.try("", "rm", "--all", "--force", "--time", "0"); code != 0 {
			t.Errorf("removing the containers: %s", out)
		}
		// The podman process that cleans up after a container may still create its lock files.
		testwait.Until(t, "the removal of "+dir, func() bool { return os.RemoveAll(dir) == nil })
	})
	if p.archive == "" {
		bin, err := harness.Binaries()
		if err != nil {
			t.Fatal(err)
		}
		p.archive = filepath.Join(dir, "volant.oci.tar")
		harness.Must(t, nil, filepath.Join(harness.Root(t), "scripts/image/build.sh"), filepath.Join(bin, "volant"), "test", p.archive)
	}
	p.must("pull", "docker-archive:"+p.archive)
	return p
}

// in returns the same store for a subtest.
func (p *podman) in(t *testing.T) *podman { return &podman{t, p.archive, p.options} }

// try runs podman with a standard input, and returns its output and exit code.
func (p *podman) try(input string, args ...string) (string, int) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), harness.Patience*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "podman", slices.Concat(p.options, args)...)
	cmd.Stdin, cmd.WaitDelay = strings.NewReader(input), 5*time.Second
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil || ctx.Err() != nil {
		p.t.Fatalf("expected podman %v to end, got %v\n%s", args, err, out)
	}
	return strings.TrimSpace(string(out)), cmd.ProcessState.ExitCode()
}

func (p *podman) must(args ...string) string {
	p.t.Helper()
	return p.feed("", args...)
}

// feed is must with a standard input.
func (p *podman) feed(input string, args ...string) string {
	p.t.Helper()
	out, code := p.try(input, args...)
	if code != 0 {
		p.t.Fatalf("expected podman %v to succeed, got exit code %d\n%s", args, code, out)
	}
	return out
}

// run returns the arguments that start a container with no privileges, in which only the volume is writable.
func run(volume string, args ...string) []string {
	return append([]string{
		"run", "--pull=never", "--read-only", "--read-only-tmpfs=false", "--cap-drop=all", "--security-opt=no-new-privileges",
		"--ulimit=nofile=4096", "--ulimit=nproc=4096", // podman's defaults may exceed the hard limits of the test
		"--volume", volume + ":/var/lib/volant",
	}, args...)
}

// serve starts the image's default command, unless args have another after the image.
func (p *podman) serve(name, volume string, args ...string) *harness.Server {
	p.t.Helper()
	args = run(volume, append([]string{"--name", name, "--hostname", name}, args...)...)
	return harness.StartServer(p.t, exec.Command("podman", slices.Concat(p.options, args)...))
}

// expectHealth runs the health check of the image in a container.
func (p *podman) expectHealth(name string, healthy bool) {
	p.t.Helper()
	out, code := p.try("", "healthcheck", "run", name)
	if healthy && code != 0 || !healthy && out != "unhealthy" {
		p.t.Fatalf("expected healthy=%t for %s, got exit code %d: %s\n%s", healthy, name, code, out, p.must("inspect", "--format", "{{json .State.Health}}", name))
	}
}
