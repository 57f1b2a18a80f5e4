package multiserver

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/internal/testkit/testwait"
)

var (
	seed = flag.Uint64("servers.seed", 1, "decides the faults and the clicks of TestChaos")
	runs = flag.Int("servers.runs", 0, "how many runs TestChaos asks for, besides schedules and retries")
)

// summary is the last line of output.
var summary string

func TestMain(m *testing.M) {
	code := m.Run()
	fmt.Print(summary)
	os.Exit(code)
}

// Job i runs on host i mod chaosHosts, so that jobs compete for hosts. Even ones have retry.
// A third of them last longer than a lease.
const chaosJobs, chaosHosts = 10, 5

// chaos records the faults that were injected into a site.
type chaos struct {
	*Site
	begun      time.Time
	faults     int
	violations int
	hits       []hit
	clicked    []int64 // requests that a server has accepted
	pipelines  []pipeline
	tags       int
}

// hit is a fault that may cost a server its runs.
type hit struct {
	server string
	closed []Request // before the fault, which therefore cannot explain their end
	to     time.Time
}

// TestChaos asks three servers for runs while it injects faults, and then compares the database
// with the records and with what the hosts have logged.
func TestChaos(t *testing.T) {
	if *runs <= 0 {
		t.Skip("make check NAME=chaos-servers runs this")
	}
	c, total := &chaos{}, 0
	t.Cleanup(func() {
		if t.Failed() || t.Skipped() {
			c.violations = max(1, c.violations)
			t.Fail()
		}
		summary = fmt.Sprintf("%d runs, %d faults, %d violations\n", total, c.faults, c.violations)
	})
	jobs := pipelineJobs
	for i := range chaosJobs {
		jobs += fmt.Sprintf("  j%d: {limit: h%d, retry: %t, vars: {pause: %.1f}, schedules: [{every: 1m, spread: 1m, missed: once, overlap: queue}]}\n", i, i%chaosHosts+1, i%2 == 0, []float64{0.1, 3, 1}[i%3])
	}
	c.Site = NewSite(t, chaosHosts+3, schedules.ReplaceAllString(jobs, ""))
	c.writeStagePlaybook()
	c.write(c.work, "hurry", "")
	for range 3 {
		c.Add()
	}
	for i := range chaosJobs { // the hosts of each job are known afterwards
		c.Ends(c.Nodes[i%3].Ask(fmt.Sprint("j", i)), "changed")
	}
	c.tendPipelines(c.Nodes[0], true)
	testwait.Until(c.t, "the first pipelines to end", func() bool { return c.tendPipelines(c.Nodes[0], false) })
	c.must(os.Remove(filepath.Join(c.work, "hurry")))
	c.setJobs(jobs)
	testwait.Until(c.t, "the schedules to be known", func() bool {
		var n int
		return c.db.QueryRow("SELECT count(*) FROM schedules").Scan(&n) == nil && n == chaosJobs
	})
	c.begun = time.Now()
	faults, clicks := rand.New(rand.NewPCG(*seed, 0)), rand.New(rand.NewPCG(*seed, 1))
	for len(c.clicked) < *runs {
		c.round(faults, clicks)
	}
	total = c.check(c.settle(jobs))
}

// round injects one or two faults, keeps asking for runs meanwhile, and heals them.
func (c *chaos) round(faults, clicks *rand.Rand) {
	var asking sync.WaitGroup
	var mu sync.Mutex
	clickFor := func(d, every time.Duration) {
		for range d / every {
			n, job := c.Nodes[clicks.IntN(len(c.Nodes))], fmt.Sprint("j", clicks.IntN(chaosJobs))
			asking.Go(func() { // ends when the fault is healed
				if id, err := n.tryAsk(job, "{}"); err == nil {
					mu.Lock()
					defer mu.Unlock()
					c.clicked = append(c.clicked, id)
				}
			})
			time.Sleep(every) // paces the load
		}
	}
	c.tendPipelines(c.Nodes[clicks.IntN(len(c.Nodes))], true)
	clickFor(time.Second, 200*time.Millisecond)
	time.Sleep(time.Duration(faults.IntN(500)) * time.Millisecond) // the random time of the fault
	lasts := []time.Duration{0, 2, 6, 8, 12, 12}[faults.IntN(6)] * time.Second
	targets := faults.Perm(len(c.Nodes) + 1)[:1+faults.IntN(2)]
	slices.Sort(targets)
	var heal []func()
	closed := c.requests("q.state NOT IN ('waiting', 'running')")
	for _, target := range targets {
		name, undo := c.inject(target, faults.IntN(5), closed)
		fmt.Printf("%5s: %s for %s\n", time.Since(c.begun).Round(time.Second), name, lasts)
		c.faults++
		heal = append(heal, undo)
	}
	clickFor(lasts, 2*time.Second)
	for _, undo := range heal {
		undo()
	}
	asking.Wait()
	c.awaitHeartbeats(model.HeartbeatInterval/2, c.Nodes...) // or two short faults would be one long one
}

// inject hits PostgreSQL (target 0) or a server.
func (c *chaos) inject(target, kind int, closed []Request) (name string, undo func()) {
	if target == 0 {
		c.pg.Stop(c.t)
		return "PostgreSQL stopped", func() { c.pg.Resume(c.t) }
	}
	n, from, withRuns := c.Nodes[target-1], time.Now(), kind%2 == 1
	var heal func()
	owned := "?" // while PostgreSQL is down
	_ = c.db.QueryRow("SELECT count(*) FROM requests WHERE state = 'running' AND server = $1", n.id).Scan(&owned)
	switch kind {
	case 0, 1:
		n.Kill(withRuns)
		name, heal = "killed", n.Start
	case 2, 3:
		n.signal(syscall.SIGSTOP, withRuns)
		name, heal = "frozen", func() { n.signal(syscall.SIGCONT, withRuns) }
	default:
		n.cut.Store(true)
		name, heal = "cut off", func() { n.cut.Store(false) }
	}
	if withRuns {
		name += " with its runs"
	}
	return fmt.Sprintf("server %d (%s running) %s", target, owned, name), func() {
		heal()
		if kind == 1 || time.Since(from) > 4*time.Second { // a shorter one must cost nothing
			c.hits = append(c.hits, hit{n.id, closed, time.Now()})
		}
	}
}

// settle ends the schedules and waits until nothing runs. It returns up to when they had to fire.
func (c *chaos) settle(jobs string) time.Time {
	c.write(c.work, "hurry", "")
	testwait.Until(c.t, "all pipelines to end", func() bool { return c.tendPipelines(c.Nodes[0], false) }) // a change of the project would stop them
	end := time.Now()
	testwait.Until(c.t, "each schedule to have fired in the last minute", func() bool {
		const query = "SELECT count(DISTINCT schedule) FROM firings WHERE planned > $1"
		var n int
		return c.db.QueryRowContext(c.t.Context(), query, end.Add(-time.Minute).UnixMilli()).Scan(&n) == nil && n == chaosJobs
	})
	c.setJobs(schedules.ReplaceAllString(jobs, ""))
	for _, n := range c.Nodes {
		testwait.Until(c.t, "the server to have no schedules", func() bool {
			var job struct{ Schedules []any }
			return n.call("/api/v2/jobs/infra/j0", "", &job) == nil && len(job.Schedules) == 0
		})
	}
	testwait.Until(c.t, "all runs to end", func() bool { return len(c.requests("q.state IN ('waiting', 'running') OR r.state = 'running'")) == 0 })
	return end
}
