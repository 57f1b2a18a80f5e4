package multiserver

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"volant/controller/link/fleet"
	"volant/e2e/harness"
	"volant/hostagent/home"
	"volant/hostagent/sim"
	"volant/hostagent/subtask"
	"volant/internal/testkit/testwait"
	"volant/wire"
)

// slicedHosts is the number of agents that each of two servers has. They make two slices.
const slicedHosts = 4

// gate is the runner of simulated hosts. It counts the tasks of each, and holds them until it
// opens.
type gate struct {
	sim.Ping
	opened chan struct{}
	open   func()

	mu    sync.Mutex
	tasks map[string]int
}

func (g *gate) Run(ctx context.Context, env *subtask.Env, t *wire.Task) (*wire.Outcome, error) {
	host, _ := t.Args.Get("data")
	g.mu.Lock()
	g.tasks[fmt.Sprint(host)]++
	g.mu.Unlock()
	select {
	case <-g.opened:
	case <-ctx.Done():
	}
	return g.Ping.Run(ctx, env, t)
}

// hostsWith returns the sorted hosts that have started a number of tasks.
func (g *gate) hostsWith(tasks int) (hosts []string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for host, n := range g.tasks {
		if n == tasks {
			hosts = append(hosts, host)
		}
	}
	slices.Sort(hosts)
	return hosts
}

// slicedJob is a request with one task. It has finished on the hosts of the server that stays, and
// is held on those of the server that the test will lose.
type slicedJob struct {
	*Site
	id          int64
	lost, stays *Node
	held, other *gate
	heldRoute   *balancer
	heldHosts   []string
	heldRuns    []string
}

func startSlicedJob(t *testing.T, options string) *slicedJob {
	s := NewSite(t, 1, "  web: {playbook: web.yml, inventory: volant.enrolled, slice_size: 2}\n")
	s.write(s.project, "web.yml", "- hosts: all\n  gather_facts: false\n  tasks:\n  - ping: {data: '{{ inventory_hostname }}'}\n")
	j := &slicedJob{Site: s, lost: s.Add(), stays: s.Add()}
	j.heldRoute = j.lost.newBalancer()
	j.held = j.lost.startAgents(j.heldRoute.front.LocalAddr().String())
	j.other = j.stays.startAgents(j.stays.relay)
	j.other.open()
	for _, n := range s.Nodes {
		testwait.Until(t, "each server to know all agents", func() bool {
			var page struct{ Items []struct{ Connected bool } }
			s.must(n.call("/api/v2/enrolled-hosts", "", &page))
			return len(slices.DeleteFunc(page.Items, func(h struct{ Connected bool }) bool { return !h.Connected })) == 2*slicedHosts
		})
	}

	var err error
	j.id, err = j.stays.tryAsk("web", options)
	s.must(err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the requests: %+v", s.requests("q.id > 0"))
		}
	})
	var onLost []Request
	testwait.Until(t, "two slices to finish, and two to be held", func() bool {
		onLost = s.requests("q.part_of = $1 AND q.server = $2 AND q.run <> ''", j.id, j.lost.id)
		finished := s.requests("q.part_of = $1 AND q.server = $2 AND r.state = 'ok'", j.id, j.stays.id)
		return len(onLost) == 2 && len(finished) == 2 && len(j.held.hostsWith(1)) == slicedHosts
	})
	j.heldHosts, j.heldRuns = j.held.hostsWith(1), []string{onLost[0].run, onLost[1].run}
	return j
}

// startAgents enrolls simulated hosts that connect to an address of this server.
func (n *Node) startAgents(address string) *gate {
	var call home.Call
	n.must(json.Unmarshal([]byte(n.read(n.dir, fleet.CallFile)), &call))
	link := n.command("volant", "agent", "enroll", "--server-dir", n.dir, "--max-hosts", fmt.Sprint(slicedHosts))
	call.Token = regexp.MustCompile(`/enrol/([A-Z2-7]+)`).FindStringSubmatch(link)[1]
	call.Controllers = []home.Called{{Key: call.Relay, Name: "unused"}} // simulated agents accept every controller
	call.Addresses = []string{address}

	g := &gate{opened: make(chan struct{}), tasks: map[string]int{}}
	g.open = sync.OnceFunc(func() { close(g.opened) })
	agents, err := sim.Start(sim.Options{Agents: slicedHosts, Dir: n.t.TempDir(), Memory: true, Runner: g, Call: &call})
	n.must(err)
	n.t.Cleanup(func() { g.open(); n.must(agents.Close()) })
	return g
}

// slicedResult is a part of a pipeline in the API.
type slicedResult struct {
	Status, Message string
	Actions         []string
	Refusal         string `json:"resume_refusal"`
	Stages          []struct {
		Attempts []struct {
			Server string `json:"server_name"`
		}
	}
	ResumeHosts []string       `json:"resume_hosts"`
	Counts      map[string]int `json:"host_counts"`
}

func (j *slicedJob) result() (r slicedResult) {
	j.must(j.stays.call(fmt.Sprint("/api/v2/pipelines/", j.id), "", &r))
	return r
}

func (j *slicedJob) resume() error {
	return j.stays.call(fmt.Sprintf("/api/v2/pipelines/%d/resume", j.id), "{}", nil)
}

func (j *slicedJob) ends(status string) slicedResult {
	j.t.Helper()
	testwait.Until(j.t, "the pipeline to end", func() bool {
		state := j.pipelineState(j.id)
		return state != "" && state != "running"
	})
	r := j.result()
	if r.Status != status {
		j.t.Fatalf("expected the status %s, got %+v", status, r)
	}
	return r
}

// awaitsLostServer expects that the job has failed, names the held hosts and cannot be resumed.
func (j *slicedJob) awaitsLostServer() {
	j.t.Helper()
	r := j.ends("failed")
	if !slices.Equal(r.ResumeHosts, j.heldHosts) || !strings.Contains(r.Message, "The job has not succeeded on 4 hosts") {
		j.t.Errorf("expected a resume to be needed for %q, got %+v", j.heldHosts, r)
	}
	if !strings.Contains(r.Refusal, "Resume is available once") || r.Stages[0].Attempts[0].Server == "" {
		j.t.Errorf("expected what Resume waits for, and the servers of the slices, got %+v", r)
	}
	if err := j.resume(); err == nil || !strings.Contains(err.Error(), "may still be changing hosts") {
		j.t.Fatalf("expected the resume to be refused, got %v", err)
	}
}

// hasOneResultEach expects that all hosts are ok, by the same run in the job's result and in their
// status, and that the held ones have run their task a number of times. It returns those runs.
func (j *slicedJob) hasOneResultEach(heldTasks int) (runs []string) {
	j.t.Helper()
	var page struct {
		Items []struct {
			Name, Outcome string
			Run           string `json:"run_id"`
		}
	}
	j.must(j.stays.call(fmt.Sprintf("/api/v2/pipelines/%d/hosts", j.id), "", &page))
	names := map[string]bool{}
	for _, h := range page.Items {
		var run string
		j.must(j.db.QueryRow("SELECT run FROM host_jobs WHERE host = (SELECT id FROM hosts WHERE name = $1)", h.Name).Scan(&run))
		if h.Outcome != "ok" || h.Run != run || names[h.Name] {
			j.t.Errorf("expected one result that is ok, by the run %s of the host's status; got %+v", run, h)
		}
		names[h.Name], runs = true, append(runs, h.Run)
	}

	counted := 0
	r := j.result()
	for _, n := range r.Counts {
		counted += n
	}
	if all := 2 * slicedHosts; len(names) != all || r.Counts["ok"] != all || counted != all {
		j.t.Errorf("expected %d hosts that are ok, got %+v and %+v", all, page.Items, r)
	}
	if len(j.other.hostsWith(1)) != slicedHosts || len(j.held.hostsWith(heldTasks)) != slicedHosts {
		j.t.Errorf("expected the task once on the other hosts, and %d times on the held ones", heldTasks)
	}
	return runs
}

// finishHeldRuns lets the runs of the server that is cut off finish.
func (j *slicedJob) finishHeldRuns() {
	j.held.open()
	for _, run := range j.heldRuns {
		j.lost.recordEnds(run)
	}
}

// awaitHeldRecords reconnects the server that is cut off, and waits until its runs are indexed.
func (j *slicedJob) awaitHeldRecords() {
	j.lost.cut.Store(false)
	testwait.Until(j.t, "the late records", func() bool {
		return len(j.requests("r.id IN ($1, $2) AND r.state = 'ok'", j.heldRuns[0], j.heldRuns[1])) == 2
	})
}

// TestCutOffSliceIsNotRepeated: the database does not learn that the slices have finished.
func TestCutOffSliceIsNotRepeated(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	j := startSlicedJob(t, "{}")
	j.lost.cut.Store(true)
	j.awaitsLostServer()
	j.finishHeldRuns()
	j.awaitsLostServer()
	j.awaitHeldRecords()
	testwait.Until(t, "the corrected outcome", func() bool { return j.pipelineState(j.id) == "succeeded" })
	j.hasOneResultEach(1)
	if q := j.Request(j.id); q.text != "" {
		t.Errorf("expected the request to have succeeded too, got %+v", q)
	}
}

// TestCutOffCheckCountsOnce: the old runs finish, and their records arrive after the repetition.
func TestCutOffCheckCountsOnce(t *testing.T) {
	harness.ReleaseTier(t)
	t.Parallel()
	j := startSlicedJob(t, `{"check": true}`)
	j.stays.Serve("drain") // the repetition would fence the old runs
	j.lost.cut.Store(true)
	testwait.Until(t, "the slices to be requested again", func() bool { return len(j.stageRequests(j.id, "%")) == 6 })
	j.finishHeldRuns()
	j.heldRoute.leadTo(j.stays)
	j.stays.Serve("undrain")
	j.ends("succeeded")
	j.awaitHeldRecords()
	if runs := j.hasOneResultEach(2); slices.Contains(runs, j.heldRuns[0]) || slices.Contains(runs, j.heldRuns[1]) {
		t.Errorf("expected the runs %q not to count, got %q", j.heldRuns, runs)
	}
}

// TestKilledCheckFinishesElsewhere: the agents take up to 40 seconds to notice, and are not
// reported as unreachable meanwhile.
func TestKilledCheckFinishesElsewhere(t *testing.T) {
	harness.ReleaseTier(t)
	t.Parallel()
	j := startSlicedJob(t, `{"check": true}`)
	j.lost.Kill(true)
	j.heldRoute.leadTo(j.stays)
	j.held.open()
	j.ends("succeeded")
	j.hasOneResultEach(2)
}

func TestKilledSliceIsResumed(t *testing.T) {
	harness.ReleaseTier(t)
	t.Parallel()
	for name, release := range map[string]func(*slicedJob){
		"after a restart":   func(j *slicedJob) { j.lost.Start() },
		"after an eviction": func(j *slicedJob) { j.stays.Serve("evict", j.lost.id) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j := startSlicedJob(t, "{}")
			j.lost.Kill(true)
			j.heldRoute.leadTo(j.stays)
			j.held.open()
			j.awaitsLostServer()
			release(j)
			testwait.Until(t, "the resume to be offered", func() bool { return slices.Contains(j.result().Actions, "resume") })
			if r := j.result(); r.Refusal != "" || strings.Contains(r.Message, "Resume is available once") {
				t.Errorf("expected that Resume waits for nothing, got %+v", r)
			}
			if requests := j.stageRequests(j.id, "%"); len(requests) != 4 {
				t.Errorf("expected no slice to be repeated by itself, got %+v", requests)
			}
			j.must(j.resume())
			j.ends("succeeded")
			j.hasOneResultEach(2)
		})
	}
}

func TestSlicesLeaveDrainedServer(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	j := startSlicedJob(t, "{}")
	j.held.open()
	j.ends("succeeded")
	j.lost.Serve("drain")
	j.id = j.stays.Ask("web")
	j.ends("succeeded")
	if requests := j.requests("q.part_of = $1 AND q.server = $2", j.id, j.stays.id); len(requests) != 4 {
		t.Errorf("expected all four slices on the other server, got %+v", requests)
	}
}
