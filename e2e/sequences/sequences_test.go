// Package sequences_test applies random sequences of actions to a real server, and compares
// what runs on the hosts with a model of the manual. The invariants are:
//
//   - What ran is what was requested and approved, and it ran once.
//   - Nothing ran unapproved, outside its window, during a pause, or for a requester or approver
//     who had lost the right.
//   - Every accepted request, push and schedule firing runs, waits for a reason or ends with one.
//
// After each step the test waits until the model says that nothing more can happen. Timing
// therefore decides no result.
package sequences_test

import (
	"bytes"
	"database/sql"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"
)

var (
	firstSeed = flag.Uint64("sequences.seed", 1, "the first seed")
	seeds     = flag.Uint64("sequences.runs", 1, "the number of seeds")
	length    = flag.Int("sequences.length", 20, "the number of steps in each sequence")
	patience  = flag.Duration("sequences.timeout", testwait.Timeout, "how long the server may take to act on a step")
)

// owner is an administrator and approver whose rights never change. The users act at random.
const owner = "ana"

var users = []string{"ben", "cy", "dan"}

func TestSequencesMatchModel(t *testing.T) {
	if os.Getenv("VOLANT_BIN") == "" {
		t.Skip("VOLANT_BIN names no directory with volant")
	}
	testneed.Programs(t, "git", "flock")
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		for i, name := range []string{"directory/SQLite", "directory/PostgreSQL", "git/SQLite", "git/PostgreSQL"} {
			t.Run(fmt.Sprint(seed, "/", name), func(t *testing.T) {
				t.Parallel()
				s := &sequence{t: t, model: model{git: strings.HasPrefix(name, "git")}}
				if strings.HasSuffix(name, "PostgreSQL") {
					s.postgres = storetest.URL(t) + "&connect_timeout=120" // for a heavily loaded machine
				}
				s.run(seed, rand.New(rand.NewPCG(seed, uint64(i))))
			})
		}
	}
}

// sequence is a server with one project, and its model.
type sequence struct {
	model
	t        *testing.T
	postgres string // the URL of the database; "" for SQLite

	data, project, scratch string
	locks                  [len(jobNames)]*os.File
	offset                 atomic.Int64 // of the server's clock
	db                     *sql.DB
	log                    bytes.Buffer // of the server; read after stop
	url                    string
	stop                   func()
	transport              http.Transport
	clients                map[string]*harness.ServerClient

	history []string
	firings int64
}

func (s *sequence) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *sequence) note(format string, args ...any) {
	s.history = append(s.history, fmt.Sprintf(format, args...))
	s.offset.Add(int64(2 * time.Millisecond)) // the server stores milliseconds, and compares the times of actions
}

func (s *sequence) run(seed uint64, r *rand.Rand) {
	s.setUp(r)
	s.t.Cleanup(func() {
		s.stop()
		if s.t.Failed() {
			s.t.Logf("make check NAME=sequences SEED=%d RUNS=1 LENGTH=%d repeats this sequence:\n%s\n\nThe server's log:\n%s", seed, *length, strings.Join(s.history, "\n"), &s.log)
		}
	})
	for range *length {
		// A step has its own generator, so that a difference in one does not shift all others.
		s.step(rand.New(rand.NewPCG(r.Uint64(), 0)))
		s.settle()
	}
	s.note("the end: release all runs, and resume")
	for job := range jobNames {
		s.hold(job, false)
	}
	s.settle()
	s.pause = 0
	s.postPause()
	s.settle()
	s.checkTotals()
}

func (s *sequence) setUp(r *rand.Rand) {
	s.data, s.scratch, s.clients = s.t.TempDir(), s.t.TempDir(), map[string]*harness.ServerClient{}
	s.roles = map[string]string{owner: admin, "ben": admin, "cy": operator, "dan": operator}
	s.leads = []string{owner, "ben", "cy"}
	s.versions = []content{{jobs: [...]job{randomJob(r), randomJob(r)}}}
	s.note("version 0: %+v; roles %v; leads %s; the time is 06:00", s.current(), s.roles, s.leads)
	// Runs keep real time, and the server expects no record from before its request.
	s.setClock(time.Now().UTC().AddDate(0, 0, -360).Truncate(24 * time.Hour).Add(6 * time.Hour))
	s.createProject()
	s.t.Cleanup(func() {
		for _, f := range s.locks {
			s.must(f.Close())
		}
	})
	s.createUser(owner, s.start())
	for _, name := range users {
		page := s.administer(owner, "/access/invitations", url.Values{"name": {name}, "role": {s.roles[name]}})
		s.createUser(name, harness.ServerInvitation(page))
	}
	s.openDatabase()
	if s.git { // the scheduler finds the project when it starts
		s.awaitVersion()
		s.stop()
		s.start()
	}
	testwait.Until(s.t, "the schedule to be known", func() bool { return s.count("SELECT count(*) FROM schedules") == 1 })
}

func (s *sequence) lastID() int64 {
	if len(s.requests) == 0 {
		return 0
	}
	return s.requests[len(s.requests)-1].id
}

func (s *sequence) describe(q *request) string {
	return fmt.Sprintf("request %d (%s by %s, version %d)", q.id, jobNames[q.job], q.requester, q.version)
}

// settle checks the server's requests until none of them is expected to move.
func (s *sequence) settle() {
	for _, q := range s.requests {
		q.mayFail = q.mayFail || q.pending() && s.outdated(q)
	}
	var expected string
	woken := false
	if !testwait.Poll(*patience, func() bool {
		if expected = s.observe(); expected != "" && !woken && s.pause == 0 {
			woken = true
			s.postPause() // changes nothing, but saves waiting for the server's next look at the queue
		}
		return expected == ""
	}) {
		s.t.Fatalf("expected %s", expected)
	}
}

// observe checks what has changed, and returns something that has yet to happen, or "".
func (s *sequence) observe() (expected string) {
	open := slices.DeleteFunc(slices.Clone(s.requests), func(q *request) bool { return !q.open() })
	from := s.lastID() + 1
	if len(open) > 0 {
		from = open[0].id
	}
	rows := map[int64]row{}
	for _, r := range s.rows(from) {
		rows[r.id] = r
		if r.id > s.lastID() {
			s.t.Fatalf("expected no request that no action caused, got %+v", r)
		}
	}
	executions := s.executions() // after the rows: a finished run has written all its lines
	for _, q := range open {
		r, stored := rows[q.id]
		if !stored {
			s.t.Fatalf("expected the server to keep %s", s.describe(q))
		}
		if r.state != q.state && r.state != running {
			s.note("  request %d is %s %s", q.id, r.state, r.message)
		}
		q.state, q.run = r.state, r.run
	}
	for _, q := range open {
		if pending := s.check(q, rows[q.id], executions[q.id]); pending != "" {
			expected = s.describe(q) + " " + pending
		}
	}
	return expected
}

// check fails the test if a request breaks an invariant. It returns what the request has yet to do.
func (s *sequence) check(q *request, r row, e execution) (pending string) {
	if !q.started && e.complete() && !q.pending() {
		q.started = true
		s.note("  request %d ran %s", q.id, e)
		if why := s.forbidden(q); why != "" {
			s.t.Fatalf("expected %s not to run, because %s", s.describe(q), why)
		}
		if admitted := s.admitted(q); admitted != e.String() {
			s.t.Fatalf("expected %s to run\n%s\ngot\n%s", s.describe(q), admitted, e)
		}
		q.ran = e.String()
	}
	switch {
	case q.canceled && q.open():
		return "to be canceled"
	case q.state == awaitingApproval:
		if q.approver != "" || !s.needsApproval(q) {
			s.t.Fatalf("expected %s to need no approval", s.describe(q))
		}
	case q.state == queued:
		if s.obstacle(q) == "" {
			return "to leave the queue"
		}
	case q.state == running:
		if !s.held[q.job] || !q.started || q.run == "" {
			return "to finish, or to reach its task"
		}
	case q.started:
		if q.state != finished || !q.canceled && r.result != "changed" && r.result != "would change" {
			s.t.Fatalf("expected the run of %s to succeed, got %+v", s.describe(q), r)
		}
	case !q.canceled && !q.mayFail, q.state == finished:
		s.t.Fatalf("expected %s to run, got %+v", s.describe(q), r)
	case r.message == "":
		s.t.Fatalf("expected %s to say why it did not run", s.describe(q))
	}
	return ""
}

// checkTotals expects that the hosts have logged nothing but the runs that were checked.
func (s *sequence) checkTotals() {
	executions, runs := s.executions(), 0
	for _, q := range s.requests {
		if q.started {
			runs++
		}
		if e, ran := executions[q.id]; ran && e.String() != q.ran {
			s.t.Errorf("expected %s to have run %q, got %q", s.describe(q), q.ran, e)
		}
	}
	if len(executions) != runs {
		s.t.Errorf("expected %d runs, got %d", runs, len(executions))
	}
	s.t.Logf("%d requests, %d runs, %d edits, %d firings", len(s.requests), runs, s.version(), s.firings)
}
