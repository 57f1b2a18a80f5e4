package scaling_test

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

var (
	fleetSize  = flag.Int("cluster.hosts", 0, "with how many hosts TestCluster measures")
	phaseNames = flag.String("cluster.phases", "", "the phases that follow the enrollment: idle, check, kill and cut, with commas")
	sliceSize  = flag.Int("cluster.slice", 0, "hosts in a slice, at both sizes; by default, a 30th of the hosts")
	dials      = flag.Int("cluster.dials", 32, "the most agents of a simulator process that await the server's first answer; 0: no limit")
	withTenth  = flag.Bool("cluster.tenth", true, "first measure a tenth of the hosts, and print ratios")
	profileDir = flag.String("cluster.profile", "", "directory for the servers' Go profiles and logs, and the slowest statements")
)

const (
	fewestHosts = 120
	mostHosts   = 60000 // each agent takes a port

	emptyTime = 10 * time.Second
	idleTime  = 30 * time.Second
	// statisticsLag is how long PostgreSQL may keep the last counts of an idle connection to
	// itself.
	statisticsLag = 11 * time.Second
	// healthCheckDelay is how long the load balancer takes to notice that a server has failed.
	healthCheckDelay = 5 * time.Second
	phaseTimeout     = 20 * time.Minute
	progressEvery    = 30 * time.Second
)

// TestCluster measures what each host costs three servers on PostgreSQL, at two sizes.
// docs/develop/benchmarks.md describes the method.
func TestCluster(t *testing.T) {
	if *fleetSize == 0 {
		t.Skip("make bench NAME=cluster measures this")
	}
	if *fleetSize < fewestHosts || *fleetSize > mostHosts || *sliceSize < 0 {
		t.Fatalf("HOSTS must be between %d and %d, and SLICE must be positive", fewestHosts, mostHosts)
	}
	selected := strings.FieldsFunc(*phaseNames, func(r rune) bool { return r == ',' || r == ' ' })
	for _, name := range selected {
		if !slices.Contains([]string{"enroll", "idle", "check", "kill", "cut"}, name) {
			t.Fatalf("PHASES has the unknown phase %q", name)
		}
	}
	createNetwork(t)
	slice := cmp.Or(*sliceSize, *fleetSize/(10*serverCount)) // the smaller fleet has one for each server
	fmt.Printf("%d servers with %d runs each, and slices of up to %d hosts.\n", serverCount, concurrentRuns, slice)
	if *dials > 0 {
		fmt.Printf("In each process of the simulator, at most %d agents await the first answer of a server at a time.\n", *dials)
	}
	fmt.Printf(legend, allowedGrowth)

	sizes := []int{*fleetSize}
	if *withTenth {
		sizes = []int{*fleetSize / 10, *fleetSize}
	}
	var tenth map[string]*cost
	for _, hosts := range sizes {
		t.Run(fmt.Sprint(hosts), func(t *testing.T) {
			s := newSite(t, hosts, slice)
			r := &round{site: s, meter: &meter{site: s, latest: map[int]usage{}}, tenth: tenth, costs: map[string]*cost{}}
			tenth = r.costs
			r.run(selected)
		})
	}
}

// round is the phases at one size.
type round struct {
	*site
	meter        *meter
	empty, idle  measurement      // idle equals empty until it is measured with agents
	costs, tenth map[string]*cost // by phase
}

func (r *round) run(selected []string) {
	time.Sleep(statisticsLag)                                   // the measurement excludes the start
	r.empty = r.meter.measure(func() { time.Sleep(emptyTime) }) // the measured interval
	r.idle = r.empty
	printPhase("no hosts", r.empty, nil, nil)

	r.phase("enroll", r.enroll)
	r.verifyEnrolled()
	if slices.Contains(selected, "idle") {
		time.Sleep(statisticsLag)                                 // the measurement excludes the enrollment
		r.idle = r.phase("idle", func() { time.Sleep(idleTime) }) // the measured interval
	}
	if slices.Contains(selected, "check") {
		r.check("check", nil)
	}
	if slices.Contains(selected, "kill") {
		r.check("kill", r.kill)
	}
	if slices.Contains(selected, "cut") {
		r.check("cut", r.cut)
	}
}

// phase measures a function and prints its figures.
func (r *round) phase(name string, do func()) measurement {
	m := r.meter.measure(do)
	each := costOf(m, r.empty, r.idle, r.hosts)
	r.costs[name] = &each
	printPhase(fmt.Sprintf("%s, %d hosts", name, r.hosts), m, &each, r.tenth[name])
	if *profileDir != "" {
		r.saveStatements(name)
	}
	return m
}

// await polls until a count reaches a goal. It reports the progress of a long wait.
func (r *round) await(what string, goal int, every time.Duration, count func() int) {
	begun, reported := time.Now(), time.Now()
	for n := count(); n < goal; n = count() {
		if time.Since(begun) > phaseTimeout {
			r.t.Fatalf("expected %d %s within %s, got %d", goal, what, phaseTimeout, n)
		}
		if time.Since(reported) > progressEvery {
			reported = time.Now()
			fmt.Printf("   %d of %d %s after %.0f s\n", n, goal, what, time.Since(begun).Seconds())
		}
		time.Sleep(every) // more frequent queries would add to the measured cost
	}
}

func (r *round) awaitAgents(servers []*server) {
	r.await("agents connected", r.hosts, time.Second, func() int { return r.connected(servers) })
}

// enroll lets all agents call.
func (r *round) enroll() {
	r.write(r.agentsDir, "calling", "*")
	r.awaitAgents(r.servers)
}

// check measures a sliced check of all hosts, and verifies its results. fault may be nil.
func (r *round) check(name string, fault func(pipeline int64)) {
	c := checkRun{begun: time.Now(), before: r.balancer, faulty: fault != nil}
	r.phase(name, func() {
		var request struct{ ID int64 }
		r.call("/jobs/infra/site/launch", `{"check": true}`, &request)
		c.id = request.ID
		if fault != nil {
			fault(c.id)
		}
		r.awaitEnd(c.id)
		// The agents of a failed server may return later than a slice waits for them. A user
		// would then resume the check.
		for ; c.faulty && c.resumes < mostResumes && r.count("pipelines WHERE id = $1 AND state = 'failed'", c.id) > 0; c.resumes++ {
			r.call(fmt.Sprintf("/pipelines/%d/resume", c.id), "{}", nil)
			r.awaitEnd(c.id)
		}
	})
	r.verifyCheck(c)
}

const mostResumes = 3

func (r *round) awaitEnd(pipeline int64) {
	r.await("checks ended", 1, 250*time.Millisecond, func() int { return r.ended(pipeline) })
}

// ended returns 1 if a pipeline has ended or was never started, and otherwise 0.
func (r *round) ended(pipeline int64) int {
	return r.count(`requests q LEFT JOIN pipelines p ON p.id = q.id
		WHERE q.id = $1 AND coalesce(p.state, q.state) NOT IN ('waiting', 'running', 'pipeline')`, pipeline)
}

// awaitMiddle waits until a server has started half of its slices, and is running one.
func (r *round) awaitMiddle(pipeline int64, n *server) {
	half := max(1, r.hosts*r.balancer.share(n)/frontends/r.slice/2)
	r.await("slices started on the server that will fail", half, 20*time.Millisecond, func() int {
		if r.ended(pipeline) > 0 {
			r.t.Fatalf("the check ended before %s had started %d slices", machineName(n.machine), half)
		}
		const started = "requests WHERE id > $1 AND server = $2 AND run <> ''"
		if r.count(started+" AND state = 'running'", pipeline, n.id) == 0 {
			return 0
		}
		return r.count(started, pipeline, n.id)
	})
}

// moveAgents takes a failed server out of the load balancer, and waits for its agents.
func (r *round) moveAgents(failed *server) {
	begun, share := time.Now(), r.balancer.share(failed)
	time.Sleep(healthCheckDelay) // simulates the load balancer
	r.balancer.remove(r.t, failed, r.servers)
	r.awaitAgents(slices.DeleteFunc(slices.Clone(r.servers), func(n *server) bool { return n == failed }))
	fmt.Printf("   the %d agents of %s were connected to the others %.0f s after it failed\n",
		r.hosts*share/frontends, machineName(failed.machine), time.Since(begun).Seconds())
}

// kill ends all processes of a machine, whose last packets are lost. It boots again once its
// agents have moved.
func (r *round) kill(pipeline int64) {
	n := r.servers[0]
	r.awaitMiddle(pipeline, n)
	unplug(r.t, n.machine)
	r.meter.exclusively(func() { n.Stop(syscall.SIGKILL) })
	r.moveAgents(n)
	plug(r.t, n.machine)
	r.meter.exclusively(func() { r.start(n) })
}

// cut disconnects a machine from everything until its agents have moved.
func (r *round) cut(pipeline int64) {
	n := r.servers[1]
	r.awaitMiddle(pipeline, n)
	unplug(r.t, n.machine)
	r.moveAgents(n)
	plug(r.t, n.machine)
	r.await("servers up", serverCount, time.Second, func() (up int) {
		for _, listed := range list[struct{ Status string }](r.site, "/servers") {
			if listed.Status == "up" {
				up++
			}
		}
		return up
	})
}
