package multiserver

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"volant/controller/link/lease"
	"volant/controller/server/model"
	"volant/internal/testkit/testwait"
)

var outage = flag.Duration("servers.outage", 0, "for how long TestOutage stops PostgreSQL; also enables the other slow tests")

const retried = "  site: {retry: true}\n"

// longerThanALease gives a server the time to find that another is silent, and to act on it.
const longerThanALease = model.LeaseTimeout + 2*model.HeartbeatInterval

func slow(t *testing.T) {
	t.Helper()
	if *outage == 0 {
		t.Skip("make check NAME=e2e-servers runs this")
	}
	t.Parallel()
}

// awaitHeartbeats waits until each of the servers has sent new heartbeats that span a time. A
// server counts the silence of another only while it sends heartbeats itself.
func (s *Site) awaitHeartbeats(span time.Duration, servers ...*Node) {
	s.t.Helper()
	begun, first := time.Now(), map[*Node]time.Time{}
	testwait.Until(s.t, fmt.Sprintf("heartbeats that span %v", span), func() bool {
		done := 0
		for _, n := range servers {
			var milliseconds int64
			err := s.db.QueryRowContext(s.t.Context(), "SELECT seen FROM servers WHERE id = $1", n.id).Scan(&milliseconds)
			seen := time.UnixMilli(milliseconds)
			if err != nil || seen.Before(begun) { // connections fail after a restart of PostgreSQL
				return false
			}
			if first[n].IsZero() {
				first[n] = seen
			}
			if seen.Sub(first[n]) >= span {
				done++
			}
		}
		return done == len(servers)
	})
}

// stoppedItself expects that a run got no further than its first task, and ended by its lease.
func (n *Node) stoppedItself(q Request) {
	n.t.Helper()
	s := n.recordEnds(q.run)
	if got := n.Done("h1", q.id); got != "1" || s.End == nil || !strings.Contains(s.End.Error, lease.ErrLost.Error()) {
		n.t.Errorf("the old run has done steps %q, and ended with %+v", got, s.End)
	}
}

// TestCutOffRunIsStopped: a server that is cut off cannot know that it was replaced. The agent
// refuses its run when the retry arrives, which waits for the task that is in progress.
func TestCutOffRunIsStopped(t *testing.T) {
	t.Parallel()
	s := NewSite(t, 1, retried)
	a := s.Add()
	id, release := a.AskHeld("site")
	b := s.Add()
	a.cut.Store(true)
	first := s.Ends(id, "interrupted")
	b.awaitOutput(first.Retry, waitingFor(id))
	if done := s.Done("h1", first.Retry); done != "" {
		t.Errorf("the retry has started steps %q beside the old task", done)
	}
	release()
	if q := s.Ends(first.Retry, "changed"); q.Server != b.id || s.Done("h1", q.id) != "123" {
		t.Errorf("the retry: %+v", q)
	}
	a.stoppedItself(first)
}

// TestFrozen: a frozen server does not continue its run after it resumes, even if no other run has
// used the host.
func TestFrozen(t *testing.T) {
	slow(t)
	s := NewSite(t, 1, "  site: {}\n")
	a := s.Add()
	id, release := a.AskHeld("site")
	s.Add()
	a.signal(syscall.SIGSTOP, true)
	release()
	q := s.Ends(id, "interrupted")
	a.signal(syscall.SIGCONT, true)
	a.stoppedItself(q)
	if next := s.Ends(a.Ask("site"), "changed"); q.Retry != 0 || next.Server != a.id {
		t.Errorf("without retry: %+v; then %+v", q, next)
	}
}

// TestRestart: a quick restart ends no run.
func TestRestart(t *testing.T) {
	slow(t)
	s := NewSite(t, 1, retried)
	a := s.Add()
	id, release := a.AskHeld("site")
	b := s.Add()
	a.Kill(false)
	a.Start()
	s.awaitHeartbeats(longerThanALease, b)
	release()
	if q := s.Ends(id, "changed"); q.Retry != 0 || q.text != "" {
		t.Errorf("%+v", q)
	}
}

// TestOutage: runs go on without PostgreSQL, and none is taken over when it returns, even from
// a server that connects later than the others.
func TestOutage(t *testing.T) {
	slow(t)
	s := NewSite(t, 1, "  short: {retry: true, parallel: true}\n  long: {retry: true, parallel: true}\n")
	a, b := s.Add(), s.Add()
	long, releaseLong := a.AskHeld("long")
	short, releaseShort := a.AskHeld("short")
	s.pg.Stop(t)
	time.Sleep(*outage) // the duration of the fault
	releaseShort()
	testwait.Until(s.t, "the run to end without the database", func() bool { return s.Done("h1", short) == "123" })
	a.cut.Store(true)
	s.resumeDatabase()
	s.awaitHeartbeats(longerThanALease, b)
	a.cut.Store(false)
	s.Ends(short, "changed")
	releaseLong()
	s.Ends(long, "changed")
	if odd := s.requests("q.attempt > 1 OR q.error <> ''"); len(odd) > 0 {
		t.Errorf("%+v", odd)
	}
}

// TestFinishedAfterAll: the true end of a run that was cut off replaces "interrupted", and makes
// its retry needless.
func TestFinishedAfterAll(t *testing.T) {
	slow(t)
	s := NewSite(t, 1, retried)
	a := s.Add()
	id, release := a.AskHeld("site")
	s.Add()
	for _, n := range s.Nodes { // the retry has to wait
		s.must(a.call("/api/v2/servers/"+n.id+"/drain", "{}", nil))
	}
	a.cut.Store(true)
	q := s.Ends(id, "interrupted")
	release()
	a.recordEnds(q.run)
	a.cut.Store(false)
	testwait.Until(s.t, "the retry to be withdrawn", func() bool { return s.Request(q.Retry).state == "withdrawn" })
	s.Ends(id, "changed")
}

// TestDiesAtStart: a machine dies after it has started a run and before the run has a record. It is
// back before its lease expires, so no other server takes over. It must retry the run itself.
func TestDiesAtStart(t *testing.T) {
	slow(t)
	s := NewSite(t, 1, retried)
	s.program = filepath.Join(s.work, "volant")
	s.command("/bin/cp", program("volant"), s.program)
	a := s.Add()
	s.write(s.work, "stall", "#!/bin/sh\nexec sleep 600\n")
	s.must(errors.Join(os.Chmod(filepath.Join(s.work, "stall"), 0o700), os.Rename(filepath.Join(s.work, "stall"), s.program)))
	id := a.Ask("site")
	testwait.Until(t, "the process to start", func() bool { return len(s.requests("q.process <> 0")) == 1 })
	a.Kill(true)
	s.program = ""
	a.Start()
	testwait.Within(t, time.Minute+testwait.Timeout, "the request to fail", func() bool { return s.Request(id).state == "broken" })
	if q := s.Request(id); q.Retry == 0 {
		t.Fatalf("expected a retry of %+v", q)
	}
	s.Ends(s.Request(id).Retry, "changed")
}
