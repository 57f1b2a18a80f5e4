package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/pipeline/promgate"
	"volant/internal/testkit/storetest"
)

const project, job = "infra", "site"

var hostNames = []string{"web1", "web2", "web3"}

// rules are the keys of the job in one history.
type rules struct{ approve, retry, rollout, undoOnFailure, converge bool }

func (r rules) yaml() string {
	keys := fmt.Sprintf("playbook: site.yml, remediate: {grace: 1m, max_hosts: 3}, retry: %t", r.retry)
	if r.converge {
		keys += ", inventory: volant.enrolled, converge: true"
	}
	if r.approve {
		keys += ", approve: leads"
	}
	if r.rollout {
		onFailure := "halt"
		if r.undoOnFailure {
			onFailure = "undo"
		}
		keys += ", rollout: {waves: [1, 100%], bake: 1m, gates: [{name: errors, query: up, host_label: instance, max: 1}], on_failure: " + onFailure + "}"
	}
	return "jobs:\n  site: {" + keys + "}\n"
}

// world is one history. Only the goroutine of the test uses the model: servers add events.
type world struct {
	expected
	t        *testing.T
	random   *rand.Rand
	rules    rules
	dir      string
	settings *settings.Settings
	db       *store.DB
	index    *runindex.History // shared, so that a change wakes all servers
	servers  []*Server
	jumped   atomic.Int64 // how far the wall clock is ahead of the monotonic one
	seen     map[string]bool
	log      []string

	// These steer the choice of actions.
	actions    []action
	requested  int  // the last version that was requested on all hosts
	edited     bool // a host, since the last request of a check
	timed      bool // a wave has ended, or a check has found drift, since the last jump of the clock
	converging bool // a host has come or gone in this step

	mu             sync.Mutex
	away, departed map[string]bool // the hosts that cannot be reached, and those of them that are not enrolled
	events         []func()
	processes      []*process
	verdict        model.Verdict // of the next gate
	crashAt        string        // the situation in which the next start of a run crashes its server
}

func newWorld(t *testing.T, seed uint64) *world {
	w := &world{t: t, random: rand.New(rand.NewPCG(seed, 0)), dir: t.TempDir(), settings: settings.Defaults(), seen: map[string]bool{}, expected: newExpected(), verdict: model.GatePassed}
	w.rules = rules{approve: w.chance(30), retry: w.chance(50), rollout: w.chance(60), undoOnFailure: w.chance(30), converge: seed%3 == 0}
	w.away, w.departed = map[string]bool{}, map[string]bool{}
	w.actions = w.chooseActions()
	w.settings.Projects = map[string]settings.Project{project: {Path: t.TempDir()}}
	w.settings.Groups = map[string][]string{"leads": {"ben"}}
	w.write("volant.yml", w.rules.yaml())
	w.push()
	var err error
	w.db, err = storetest.Open(t, filepath.Join(w.dir, "volant.db"))
	Must(t, err)
	storetest.Exec(t, w.db, `INSERT INTO people (name, role, password, made) VALUES ('ana', 'operator', '', 0), ('ben', 'operator', '', 0)`)
	Must(t, os.Mkdir(filepath.Join(w.dir, "records"), 0o700))
	w.servers = make([]*Server, pick(w, []int{1, 1, 1, 1, 2, 3}))
	w.note("%d servers, %+v", len(w.servers), w.rules)
	w.saw("several servers", len(w.servers) > 1)
	for i, name := range hostNames {
		switch {
		case !w.rules.converge:
		case i == 0 || w.chance(50):
			w.enroll(name)
		default:
			w.hosts[name].replaced = true
			w.setPresence(name, false, false)
		}
	}
	w.restart()
	return w
}

func (w *world) close() {
	for _, s := range w.servers {
		s.Stop()
	}
	for _, p := range w.alive() {
		if p.record != nil {
			Must(w.t, p.record.End())
		}
		close(p.exited)
	}
	if w.t.Failed() {
		w.t.Log("the history:\n" + strings.Join(w.log, "\n"))
	}
	Must(w.t, w.db.Close())
}

func (w *world) now() time.Time          { return time.Now().Add(time.Duration(w.jumped.Load())) }
func (w *world) chance(percent int) bool { return w.random.IntN(100) < percent }
func pick[T any](w *world, list []T) T   { return list[w.random.IntN(len(list))] }

func (w *world) note(format string, args ...any) { w.log = append(w.log, fmt.Sprintf(format, args...)) }

func (w *world) saw(situation string, happened bool) {
	if happened {
		w.seen[situation] = true
	}
}

func (w *world) path(name string) string {
	return filepath.Join(w.settings.Projects[project].Path, name)
}

func (w *world) write(name, text string) { Must(w.t, os.WriteFile(w.path(name), []byte(text), 0o600)) }

// running returns the servers that have not crashed.
func (w *world) running() []*Server {
	return slices.DeleteFunc(slices.Clone(w.servers), func(s *Server) bool { return s == nil || s.Down() })
}

// restart starts the servers that are down. They keep only the database and the data directory.
func (w *world) restart() {
	if len(w.running()) == 0 {
		w.index = NewIndex(w.t, w.db, w.dir)
	}
	for i, s := range w.servers {
		if s == nil || s.Down() {
			w.servers[i] = w.newServer()
		}
	}
}

func (w *world) newServer() *Server {
	s := NewServer(w.t, ServerConfig{Dir: w.dir, DB: w.db, Index: w.index, Settings: w.settings, Now: w.now, Connected: w.connected})
	s.Executor.System = system{w, s}
	s.Rollouts.Evaluate = func(_ context.Context, _ promgate.Config, _ string, g model.Gate, _ []string, _, _ time.Time) model.GateResult {
		w.mu.Lock()
		defer w.mu.Unlock()
		verdict := w.verdict
		w.events = append(w.events, func() { w.gateEvaluated(verdict) })
		return model.GateResult{Gate: g, Verdict: verdict}
	}
	s.Start()
	return s
}

// settle lets the servers work until they wait, and gives their events to the model.
func (w *world) settle(d time.Duration) {
	for {
		time.Sleep(d) // the clock of the bubble advances once the servers are idle
		synctest.Wait()
		w.mu.Lock()
		events := w.events
		w.events = nil
		w.mu.Unlock()
		w.noteSuccesses()
		if len(events) == 0 {
			return
		}
		for _, event := range events {
			event()
		}
		d = reaction
	}
}

// reaction is longer than a loop rests between two passes.
const reaction = 250 * time.Millisecond

// indexRecord does the work of live.Watcher, whose inotify would keep the simulated clock from advancing.
func (w *world) indexRecord(id string) {
	if len(w.running()) > 0 {
		Must(w.t, w.index.Add(w.t.Context(), id))
	}
}

func (w *world) request(id int64) *model.Request {
	q, err := w.db.Request(w.t.Context(), id)
	Must(w.t, err)
	return q
}

func (w *world) open(keep func(*model.Request) bool) []*model.Request {
	list, err := w.db.OpenRequests(w.t.Context())
	Must(w.t, err)
	return slices.DeleteFunc(list, func(q *model.Request) bool { return !keep(q) })
}

func (w *world) as(name string) context.Context {
	return auth.With(w.t.Context(), &model.User{Name: name, Role: model.Operator})
}
