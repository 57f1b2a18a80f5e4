package multiserver

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"volant/controller/link/fleet"
	"volant/e2e/harness"
	"volant/hostagent/home"
	"volant/hostagent/sim"
	"volant/hostagent/subtask"
	"volant/internal/testkit/testwait"
	"volant/wire"
)

// arrivalTasks is the number of tasks that configure a simulated host.
const arrivalTasks = 10

// taskLog is the runner of simulated hosts. Each task tells it the host and the request.
type taskLog struct {
	sim.Ping
	mu       sync.Mutex
	requests map[string][]string // of each task that has started, by host
	busy     map[string]bool
	overlaps []string
}

func (l *taskLog) Run(ctx context.Context, env *subtask.Env, t *wire.Task) (*wire.Outcome, error) {
	data, _ := t.Args.Get("data")
	host, request, _ := strings.Cut(fmt.Sprint(data), " ")
	l.mu.Lock()
	earlier := l.requests[host]
	if l.busy[host] || slices.Contains(earlier, request) && earlier[len(earlier)-1] != request {
		l.overlaps = append(l.overlaps, host)
	}
	l.requests[host], l.busy[host] = append(earlier, request), true
	l.mu.Unlock()
	time.Sleep(100 * time.Millisecond) // the task's work
	l.mu.Lock()
	l.busy[host] = false
	l.mu.Unlock()
	return l.Ping.Run(ctx, env, t)
}

// count returns the hosts that have started a task, those on which one request has run all tasks, and those with several requests.
func (l *taskLog) count() (started, configured, repeated int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, requests := range l.requests {
		last := requests[len(requests)-1]
		if len(requests)-slices.Index(requests, last) == arrivalTasks {
			configured++
		}
		if requests[0] != last {
			repeated++
		}
	}
	return len(l.requests), configured, repeated
}

func TestArrivalsConvergeAndExpire(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	arrive(t, 100, 1, false)
}

func TestThousandArrivalsConvergeAndExpire(t *testing.T) {
	harness.ReleaseTier(t)
	t.Run("one server", func(t *testing.T) { arrive(t, 1000, 1, false) })
	t.Run("one of two servers is killed", func(t *testing.T) { arrive(t, 1000, 2, false) })
	t.Run("its runs are killed too", func(t *testing.T) { arrive(t, 1000, 2, true) })
}

// timeoutPerHost allows for a loaded machine. The step latency enforces the targets.
const timeoutPerHost = 600 * time.Millisecond

// arrive enrolls hosts, and disconnects half of them once all have converged. Of two servers, the one
// that decides is killed while hosts are being configured.
func arrive(t *testing.T, hosts, servers int, killRuns bool) {
	timeout := time.Duration(hosts) * timeoutPerHost
	newSite := NewSite
	if servers == 1 {
		newSite = newSQLiteSite
	}
	s := newSite(t, 1, "  web: {playbook: web.yml, inventory: volant.enrolled, converge: true}\n")
	s.write(s.project, "web.yml", "- hosts: all\n  gather_facts: false\n  tasks:\n"+strings.Repeat("  - ping: {data: '{{ inventory_hostname }} {{ awx_job_id }}'}\n", arrivalTasks))
	s.direct = true // a proxy would share this process with all agents, which would delay each statement
	for range servers {
		s.Add()
	}
	nodes := slices.SortedFunc(slices.Values(s.Nodes), func(a, b *Node) int { return strings.Compare(a.id, b.id) })
	first, last := nodes[0], nodes[servers-1]
	s.Ends(first.Ask("web"), "ok")

	var call home.Call
	s.must(json.Unmarshal([]byte(s.read(first.dir, fleet.CallFile)), &call))
	link := s.command("volant", "agent", "enroll", "--server-dir", first.dir, "--job", "infra/web", "--name", "c*", "--ephemeral", "10s", "--max-hosts", fmt.Sprint(hosts))
	call.Token = regexp.MustCompile(`/enrol/([A-Z2-7]+)`).FindStringSubmatch(link)[1]
	call.Controllers = []home.Called{{Key: call.Relay, Name: "unused"}} // simulated agents accept every controller
	_, err := sim.RaiseLimit()
	s.must(err)
	log := &taskLog{requests: map[string][]string{}, busy: map[string]bool{}}
	var (
		halves   [2]*sim.Sim
		errs     [2]error
		starting sync.WaitGroup
	)
	homes, err := os.MkdirTemp("/dev/shm", "arrivals") //nolint:usetesting // the hosts do not share a disk with the database
	s.must(err)
	t.Cleanup(func() { s.must(os.RemoveAll(homes)) })
	begun := time.Now()
	for i, addresses := range [][]string{{first.relay, last.relay}, {last.relay, first.relay}} {
		call := call
		call.Addresses = slices.Compact(addresses)
		starting.Go(func() {
			halves[i], errs[i] = sim.Start(sim.Options{Agents: hosts / 2, Dir: filepath.Join(homes, fmt.Sprint(i)), Memory: true, Runner: log, Call: &call})
		})
	}
	if servers > 1 {
		testwait.Within(t, timeout, "a fifth of the hosts to have started", func() bool { started, _, _ := log.count(); return started >= hosts/5 })
		first.Kill(killRuns)
		t.Logf("killed a server after %.1f s", time.Since(begun).Seconds())
	}
	starting.Wait()
	s.must(errs[0])
	s.must(errs[1])
	vanish := sync.OnceFunc(func() { s.must(halves[0].Close()) })
	t.Cleanup(func() { vanish(); s.must(halves[1].Close()) })
	t.Logf("%d hosts were started in %.1f s", hosts, time.Since(begun).Seconds())

	count := func(query string) (n int) {
		s.must(s.db.QueryRow("SELECT count(*) FROM " + query).Scan(&n))
		return n
	}
	inState := func(state string) int { return count(`convergences WHERE body LIKE '%"state":"` + state + `"%'`) }
	await := func(limit time.Duration, what string, done func() bool) {
		t.Helper()
		if !harness.MeasuresLatency() {
			limit = max(harness.LatencyLimit(limit), timeout)
		}
		for !done() {
			time.Sleep(250 * time.Millisecond) // more frequent queries would slow the servers
			if time.Since(begun) > limit {
				t.Fatalf("expected %s within %s, got %d enrolled, %d converged, %d pending, %d running, %d failed and the requests %+v",
					what, limit, count("callers"), inState("converged"), inState("pending"), inState("running"), inState("failed"), s.requests("TRUE"))
			}
		}
		t.Logf("%s after %.1f s", what, time.Since(begun).Seconds())
	}
	limit := time.Minute
	if servers > 1 { // the agents of a killed server notice that after 40 seconds
		limit = 4 * time.Minute
	}
	await(limit, "all hosts enrolled", func() bool { return count("callers") == hosts })
	await(limit, "all hosts converged", func() bool { return inState("converged") == hosts })
	_, configured, repeated := log.count()
	t.Logf("%d requests; %d hosts needed a second one", len(s.requests("TRUE")), repeated)
	if configured != hosts || len(log.overlaps) > 0 || servers == 1 && repeated > 0 {
		t.Fatalf("expected all tasks on %d hosts and no host in two runs at once, got %d hosts and overlaps on %v", hosts, configured, log.overlaps)
	}

	if n := count("audit WHERE action = 'host expired'"); n > 0 {
		t.Fatalf("expected no host to expire while it was running, got %d", n)
	}

	begun = time.Now()
	vanish()
	await(4*time.Minute, "half of the hosts expired", func() bool { return count("callers") == hosts/2 && inState("departed") == hosts/2 })
	if n := inState("converged"); n != hosts/2 {
		t.Errorf("expected the other %d hosts to stay converged, got %d", hosts/2, n)
	}
}
