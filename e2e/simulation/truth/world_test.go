package truth

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/pipeline/promgate"
	"volant/e2e/simulation"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/storetest"
)

const bake = 20 * time.Second

// world is one history. Only the goroutine of the test changes it: others send it events.
type world struct {
	listingFails atomic.Bool
	omitsChanges bool // from the records of runs

	facts
	score
	t         *testing.T
	rules     rules
	durations *rand.Rand // of runs
	git       *gittest.Remote
	settings  *settings.Settings
	dir       string
	db        *store.DB
	index     *runindex.History
	server    *simulation.Server
	backup    *backup

	runs     map[string]*process // by ID
	migrated map[version]bool    // in the database of the web hosts
	recorded int
	serial   int // of the last machine, version, secret or value
	seen     map[string]bool
	log      []string

	events    chan func()
	closed    chan struct{}
	start     time.Time
	skipped   atomic.Int64 // how far the wall clock is ahead of the monotonic one
	simulated atomic.Int64 // the CPU time of the simulated processes
	epoch     atomic.Int64 // see disturb

	mu        sync.Mutex // held to change the rest, and by other goroutines to read it
	inventory inventory
	machines  map[string]*machine
	processes map[int64]*process // by request
	started   map[string]int     // counts processes by kind
}

// newWorld returns a server with a git project, and without hosts or releases.
func newWorld(t *testing.T, r rules, seed uint64) *world {
	w := &world{
		facts: newFacts(), score: newScore(), t: t, rules: r, durations: rand.New(rand.NewPCG(seed, 1)), git: gittest.New(t), settings: settings.Defaults(), dir: t.TempDir(),
		runs: map[string]*process{}, migrated: map[version]bool{}, seen: map[string]bool{}, events: make(chan func()), closed: make(chan struct{}), start: time.Now(),
		inventory: inventory{}, machines: map[string]*machine{}, processes: map[int64]*process{}, started: map[string]int{},
	}
	w.note("%+v", r)
	w.settings.Projects = map[string]settings.Project{project: {Git: "file://" + w.git.Dir, Branch: "main", LaunchRefs: []settings.RefPattern{"hotfix"}}}
	w.must(os.WriteFile(filepath.Join(w.git.Dir, script), []byte("#!/bin/sh\n"), 0o700))
	w.must(os.WriteFile(filepath.Join(w.git.Dir, "volant.yml"), []byte(r.yaml()), 0o600))
	if r.static {
		w.must(os.WriteFile(filepath.Join(w.git.Dir, hostsFile), nil, 0o600))
	}
	w.commit(good, jobs...)

	w.must(os.Mkdir(filepath.Join(w.dir, datadir.Records), 0o700))
	w.openDatabase()
	storetest.Exec(t, w.db, `INSERT INTO people (name, role, password, made) VALUES ('ana', 'operator', '', 0)`)
	w.rotate()
	w.restart()
	return w
}

func (w *world) openDatabase() {
	var err error
	path := filepath.Join(w.dir, datadir.Database)
	w.db, err = storetest.OpenFile(w.t, path)
	w.must(err)
	storetest.CacheReads(w.t, w.db, path)
}

func (w *world) close() {
	w.server.Stop()
	close(w.closed)
	for _, p := range w.alive() {
		if p.record != nil {
			w.must(p.record.End())
		}
		close(p.exited)
	}
	if w.t.Failed() || *showHistory {
		w.t.Log("the history:\n" + strings.Join(w.log, "\n"))
	}
	w.must(w.db.Close())
}

// restart starts a server, which has only the database and the data directory.
func (w *world) restart() {
	w.index = simulation.NewIndex(w.t, w.db, w.dir)
	s := simulation.NewServer(w.t, simulation.ServerConfig{
		Dir: w.dir, DB: w.db, Index: w.index, Settings: w.settings, Now: w.now, Connected: w.connectedAgents,
	})
	s.Executor.System = system{w, s}
	s.Rollouts.Evaluate = w.evaluateGate
	w.must(s.Projects.Sync(w.t.Context(), project))
	if problems := s.Projects.Get(project).Errors; len(problems) > 0 {
		w.t.Errorf("expected a valid project, got %q", problems)
	}
	w.server = s
	w.interrupt()
	s.Start()
}

// evaluateGate is Prometheus. A host that is down has no series.
func (w *world) evaluateGate(_ context.Context, _ promgate.Config, _ string, g model.Gate, hosts []string, _, _ time.Time) model.GateResult {
	w.mu.Lock()
	defer w.mu.Unlock()
	result := model.GateResult{Gate: g, Time: w.now(), Verdict: model.GatePassed}
	for _, host := range hosts {
		if !w.reachable(host) {
			result.Verdict = model.GateInconclusive
			result.Missing = append(result.Missing, host)
		} else if w.machines[host].files[web].version().is(bad) {
			result.Verdict = model.GateFailed
			break
		}
	}
	verdict := result.Verdict
	w.after(0, func() { w.note("  the gate on %s: %s", brief(hosts), verdict) })
	return result
}

// indexRecord does the work of live.Watcher, whose inotify would keep the clock from advancing.
func (w *world) indexRecord(p *process) {
	if !w.server.Down() && w.runs[p.record.ID()] == p {
		w.must(w.index.Add(w.t.Context(), p.record.ID()))
	}
}

// after makes the goroutine of the test call do, while it waits.
func (w *world) after(d time.Duration, do func()) {
	time.AfterFunc(d, func() {
		select {
		case w.events <- do:
		case <-w.closed:
		}
	})
}

// wait lets the server and the processes work.
func (w *world) wait(d time.Duration) {
	end := time.After(d)
	for {
		select {
		case do := <-w.events:
			do()
		case <-end:
			synctest.Wait()
			return
		}
	}
}

// await waits for a condition, and ends the test if that takes too long.
func (w *world) await(what string, done func() bool) {
	w.t.Helper()
	for deadline := time.Now().Add(8 * time.Minute); !done(); w.wait(500 * time.Millisecond) {
		if time.Now().After(deadline) {
			w.t.Fatalf("expected %s, got these open requests: %s", what, w.describeRequests())
		}
	}
}

// quiet is how long the server may take to notice a change: 30 seconds, and a run.
const quiet = 40 * time.Second

// settle waits until nothing has changed for a while, and nothing is in progress.
func (w *world) settle() {
	w.t.Helper()
	w.changed = time.Now()
	w.await("the history to settle", func() bool { return time.Since(w.changed) >= quiet && w.idle() })
	w.observe()
}

// finishRequests waits until the requests of the user have ended, or wait for her.
func (w *world) finishRequests() {
	w.t.Helper()
	w.await("the requests of the user to end", func() bool {
		return !slices.ContainsFunc(w.openRequests(), func(q *model.Request) bool { return q.Requester.Kind == model.ByUser && !stopped(q) })
	})
	w.observe()
}

// idle reports whether all open requests wait for a person.
func (w *world) idle() bool {
	return !w.server.Down() && len(w.alive()) == 0 && !slices.ContainsFunc(w.openRequests(), func(q *model.Request) bool { return !stopped(q) })
}

func stopped(q *model.Request) bool {
	return q.Pipeline == model.PipelineHalted || q.Pipeline == model.PipelinePaused
}

// skip moves the wall clock past the longest retry and the slowest listing.
func (w *world) skip() {
	w.note("eleven minutes pass")
	w.skipped.Add(int64(11 * time.Minute))
	w.server.Wake()
	w.settle()
}

func (w *world) openRequests() []*model.Request {
	list, err := w.db.OpenRequests(w.t.Context())
	w.must(err)
	return list
}

func (w *world) describeRequests() (text string) {
	for _, q := range w.openRequests() {
		text += fmt.Sprintf("\n%d of %s by %s: %s %s", q.ID, q.Job, q.Initiator(), q.State, q.Pipeline)
	}
	return text
}

// measure adds the CPU time until the call of stop to that of the simulated processes.
func (w *world) measure() (stop func()) {
	threadTime := func() int64 {
		var now unix.Timespec
		if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &now); err != nil {
			w.t.Error(err)
		}
		return now.Nano()
	}
	runtime.LockOSThread()
	start := threadTime()
	return func() {
		w.simulated.Add(threadTime() - start)
		runtime.UnlockOSThread()
	}
}

func (w *world) now() time.Time { return time.Now().Add(time.Duration(w.skipped.Load())) }

func (w *world) next() int {
	w.serial++
	return w.serial
}

func (w *world) note(format string, args ...any) {
	w.log = append(w.log, fmt.Sprintf("%7.1f ", time.Since(w.start).Seconds())+fmt.Sprintf(format, args...))
}

func (w *world) saw(situation string, happened bool) {
	if happened {
		w.seen[situation] = true
	}
}

func (w *world) must(err error) {
	w.t.Helper()
	simulation.Must(w.t, err)
}

func (w *world) update(do func(context.Context, *store.Tx) error) {
	w.t.Helper()
	w.must(w.db.Update(w.t.Context(), func(tx *store.Tx) error { return do(w.t.Context(), tx) }))
}

// ana is the context of the only user.
func (w *world) ana() context.Context {
	return auth.With(w.t.Context(), &model.User{Name: "ana", Role: model.Operator})
}
