package multiserver_test

import (
	"errors"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"volant/controller/lease"
	"volant/internal/testwait"
)

var outage = flag.Duration("servers.outage", 0, "for how long TestOutage stops PostgreSQL; also enables the other slow tests")

const retried = "  site: {retry: true}\n"

func slow(t *testing.T) {
	t.Helper()
	if *outage == 0 {
		t.Skip("make e2e-servers runs this")
	}
	t.Parallel()
}

// stoppedItself expects that a run got no further than its first task, and ended by its lease.
func (n *node) stoppedItself(q request) {
	n.t.Helper()
	s := n.recordEnds(q.run)
	if got := n.done("h1", q.id); got != "1" || s.End == nil || !strings.Contains(s.End.Error, lease.ErrLost.Error()) {
		n.t.Errorf("the old run has done steps %q, and ended with %+v", got, s.End)
	}
}

// TestCutOff: a server that is cut off cannot know that it was replaced. The agent stops its run
// when the retry arrives.
func TestCutOff(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1, retried)
	a := s.add()
	id, _ := a.askHeld("site")
	b := s.add()
	a.cut.Store(true)
	first := s.ends(id, "interrupted")
	if q := s.ends(first.retry, "changed"); q.server != b.id || s.done("h1", q.id) != "123" {
		t.Errorf("the retry: %+v", q)
	}
	a.stoppedItself(first)
}

// TestFrozen: a machine that wakes does not go on, although no other run has been on the host.
func TestFrozen(t *testing.T) {
	slow(t)
	s := newSite(t, 1, "  site: {}\n")
	a := s.add()
	id, release := a.askHeld("site")
	s.add()
	a.signal(syscall.SIGSTOP, true)
	release()
	q := s.ends(id, "interrupted")
	a.signal(syscall.SIGCONT, true)
	a.stoppedItself(q)
	if next := s.ends(a.ask("site"), "changed"); q.retry != 0 || next.server != a.id {
		t.Errorf("without retry: %+v; then %+v", q, next)
	}
}

// TestRestart: a quick restart ends no run.
func TestRestart(t *testing.T) {
	slow(t)
	s := newSite(t, 1, retried)
	a := s.add()
	id, release := a.askHeld("site")
	s.add()
	a.kill(false)
	a.start()
	time.Sleep(10 * time.Second) // longer than a lease
	release()
	if q := s.ends(id, "changed"); q.retry != 0 || q.text != "" {
		t.Errorf("%+v", q)
	}
}

// TestOutage: runs go on without PostgreSQL, and none is taken over when it returns, even from
// a server that connects later than the others.
func TestOutage(t *testing.T) {
	slow(t)
	s := newSite(t, 1, "  short: {retry: true, parallel: true}\n  long: {retry: true, parallel: true}\n")
	a, _ := s.add(), s.add()
	long, releaseLong := a.askHeld("long")
	short, releaseShort := a.askHeld("short")
	s.pg.Stop(t)
	time.Sleep(*outage) // the duration of the fault
	releaseShort()
	testwait.Until(s.t, "the run to end without the database", func() bool { return s.done("h1", short) == "123" })
	a.cut.Store(true)
	s.resumeDatabase()
	time.Sleep(12 * time.Second) // this server stays cut off for longer than a lease
	a.cut.Store(false)
	s.ends(short, "changed")
	releaseLong()
	s.ends(long, "changed")
	if odd := s.requests("q.attempt > 1 OR q.error <> ''"); len(odd) > 0 {
		t.Errorf("%+v", odd)
	}
}

// TestFinishedAfterAll: the true end of a run that was cut off replaces "interrupted", and makes
// its retry needless.
func TestFinishedAfterAll(t *testing.T) {
	slow(t)
	s := newSite(t, 1, retried)
	a := s.add()
	id, release := a.askHeld("site")
	s.add()
	for _, n := range s.nodes { // the retry has to wait
		s.must(a.call("/api/v1/servers/"+n.id+"/drain", "{}", nil))
	}
	a.cut.Store(true)
	q := s.ends(id, "interrupted")
	release()
	a.recordEnds(q.run)
	a.cut.Store(false)
	testwait.Until(s.t, "the retry to be withdrawn", func() bool { return s.request(q.retry).state == "withdrawn" })
	s.ends(id, "changed")
}

// TestDiesAtStart: a machine dies after it has started a run and before the run has a record. It is
// back before its lease expires, so no other server takes over. It must retry the run itself.
func TestDiesAtStart(t *testing.T) {
	slow(t)
	s := newSite(t, 1, retried)
	s.program = filepath.Join(s.work, "volant")
	s.command("/bin/cp", program("volant"), s.program)
	a := s.add()
	s.write(s.work, "stall", "#!/bin/sh\nexec sleep 600\n")
	s.must(errors.Join(os.Chmod(filepath.Join(s.work, "stall"), 0o700), os.Rename(filepath.Join(s.work, "stall"), s.program)))
	id := a.ask("site")
	testwait.Until(t, "the process to start", func() bool { return len(s.requests("q.process <> 0")) == 1 })
	a.kill(true)
	s.program = ""
	a.start()
	testwait.Within(t, time.Minute+testwait.Timeout, "the request to fail", func() bool { return s.request(id).state == "broken" })
	if q := s.request(id); q.retry == 0 {
		t.Fatalf("expected a retry of %+v", q)
	}
	s.ends(s.request(id).retry, "changed")
}
