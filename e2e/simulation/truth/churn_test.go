package truth

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"volant/controller/server/model"
	"volant/e2e/simulation"
)

var churnHosts = flag.Int("truth.hosts", 20, "the web hosts of TestChurn")

// churnPercent of the hosts are replaced each minute.
const churnPercent = 5

// TestChurn takes an autoscaling group behind a load balancer through a rollout and a rollback.
// With -truth.hosts it is a benchmark.
func TestChurn(t *testing.T) {
	simulation.Prepare(t)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, rules{enrolled: true, follow: followAll, onFailure: "halt"}, 1)
		defer w.close()
		w.enroll("lb1", lb)
		var names []string
		for range *churnHosts {
			names = append(names, fmt.Sprint("web", w.next()))
		}
		w.enrollAll(names, web)
		w.releaseAll()
		w.settle()

		w.change(func() { clear(w.started) })
		began, cpuBefore, simulatedBefore := time.Now(), simulation.CPUTime(t), w.simulated.Load()
		c := &churn{world: w, random: rand.New(rand.NewPCG(1, 0)), every: time.Minute * 100 / time.Duration(*churnHosts*churnPercent)}
		c.replace()
		c.play()
		c.stopped = true
		w.settle()

		took, simulated := time.Since(began), time.Duration(w.simulated.Load()-simulatedBefore)
		server := simulation.CPUTime(t) - cpuBefore - simulated
		t.Logf("%d hosts, %d replaced in %s", *churnHosts, c.replaced, took.Round(time.Second))
		t.Logf("CPU time: server %.1f s (%.1f%% of a core), simulated processes %.1f s", server.Seconds(), 100*server.Seconds()/took.Seconds(), simulated.Seconds())
		w.mu.Lock()
		started := maps.Clone(w.started)
		w.mu.Unlock()
		for _, kind := range slices.Sorted(maps.Keys(started)) {
			t.Logf("%6d %s", started[kind], kind)
		}

		w.requireTruth(base, web, lb)
		w.requireProgress()
		t.Logf("all %d hosts are In sync, and hold what the releases would write", len(w.inventory))
	})
}

// churn replaces hosts one at a time, at even intervals.
type churn struct {
	*world
	random   *rand.Rand
	every    time.Duration
	replaced int
	stopped  bool
}

func (c *churn) replace() {
	if c.stopped {
		return
	}
	members := c.inventory.members(web)
	c.leave(members[c.random.IntN(len(members))])
	c.enroll(fmt.Sprint("web", c.next()), web)
	c.replaced++
	c.after(c.every, c.replace)
}

func (c *churn) play() {
	c.wait(time.Minute)
	c.push(web, good)
	c.finishRequests()
	c.expectRollout(model.PipelineSucceeded)

	c.wait(time.Minute)
	c.expect(c.rollBack(web), "the rollback to be accepted")
	c.finishRequests()
	c.expectRollout(model.PipelineSucceeded)
	c.wait(time.Minute)
}
