package image

import (
	"context"
	"flag"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/podmantest"
)

var archive = flag.String("archive", "", "the archive that make image wrote; by default, the test builds one with the program in VOLANT_BIN")

const image = "localhost/volant"

// podman has the image in a store of its own.
type podman struct {
	t       *testing.T
	archive string
	options []string
}

func loadImage(t *testing.T) *podman {
	t.Helper()
	p := &podman{t: t, archive: *archive, options: podmantest.Store(t)}
	if p.archive == "" {
		p.archive = harness.BuildImage(t)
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
	return podmantest.Confined(append([]string{"--volume", volume + ":/var/lib/volant"}, args...)...)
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
