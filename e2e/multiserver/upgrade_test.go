package multiserver

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"
)

// TestUpgradeDuringARun replaces the servers of the previous release while their runs are in a
// task.
func TestUpgradeDuringARun(t *testing.T) {
	testneed.ReleaseTier(t)
	previous := filepath.Join(harness.PreviousRelease(t), "volant")
	const jobs = "  job0: {parallel: true, retry: true}\n  job1: {parallel: true, retry: true}\n"

	t.Run("PostgreSQL", func(t *testing.T) { upgradeDuringARun(NewSite(t, 1, jobs), previous, 2) })
	t.Run("SQLite", func(t *testing.T) { upgradeDuringARun(newSQLiteSite(t, 1, jobs), previous, 1) })
}

func upgradeDuringARun(s *Site, previous string, servers int) {
	s.program = previous
	for range servers {
		s.Add()
	}
	first := s.Nodes[0]

	// A run goes to the server with the fewest busy hosts, so each gets one.
	releases := map[int64]func(){}
	for i, n := range s.Nodes {
		id, release := n.AskHeld(fmt.Sprint("job", i))
		if q := s.Request(id); servers > 1 && q.Server != n.id {
			s.t.Fatalf("expected server %s to have the run, got %+v", n.id, q)
		}
		releases[id] = release
	}

	// On PostgreSQL, the refused programs come from another machine with its own data directory.
	dir := first.dir
	if s.pg != nil {
		dir = s.t.TempDir()
		s.write(dir, "server.yml", s.read(first.dir, "server.yml"))
	}
	const olderServer = " is running Volant " + harness.PreviousVersion
	s.expectRefusal(olderServer, program("volant"), "serve", "--dir", dir)
	s.expectRefusal(olderServer, program("volant"), "serve", "servers", "--dir", first.dir)
	s.command(previous, "serve", "servers", "--dir", first.dir) // the schema is unchanged

	s.stopAll()
	s.program = ""
	for _, n := range s.Nodes {
		n.Start()
	}
	s.expectRefusal("belongs to a newer release", previous, "serve", "servers", "--dir", first.dir)

	for id, release := range releases {
		release()
		if q := s.Ends(id, "changed"); q.Retry != 0 || q.text != "" || s.Done("h1", id) != "123" {
			s.t.Errorf("expected the run to do each step once, got the steps %q and %+v", s.Done("h1", id), q)
		}
	}
	s.Ends(first.Ask("job0"), "changed")

	s.stopAll()
	s.expectRefusal("belongs to a newer release", previous, "serve", "--dir", first.dir)
}

// stopAll stops the servers as systemd does, which leaves their runs alive.
func (s *Site) stopAll() {
	for _, n := range s.Nodes {
		n.findRuns()
		s.must(n.Server.Process.Signal(syscall.SIGTERM))
	}
	for _, n := range s.Nodes {
		_ = n.Server.Wait() // its exit status does not matter
	}
}

// expectRefusal expects a program to fail with a text in its output.
func (s *Site) expectRefusal(text, path string, args ...string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), testwait.Timeout)
	defer cancel()

	out, err := exec.CommandContext(ctx, path, args...).CombinedOutput()
	if err == nil || ctx.Err() != nil || !strings.Contains(string(out), text) {
		s.t.Fatalf("%s %s: expected a refusal with %q, got %v:\n%s", path, args, text, err, out)
	}
	s.t.Logf("%s %s: %s", path, args, out)
}
