// Package truth tests the verdicts of undo and of the lockout revert against the truth: it asks
// real services, and looks for each byte that existed before.
package truth

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"volant/e2e/harness"
)

const defaultRuns = 4

var (
	firstSeed = flag.Uint64("truth.seed", 1, "first seed of TestTruth")
	seedCount = flag.Uint64("truth.runs", defaultRuns, "number of seeds")
	hostCount = flag.Int("truth.hosts", 1, "number of hosts that share the seeds")
	onlyPlain = flag.Bool("truth.plain", false, "try only those seeds whose run should be undone without an option")
	overrides = flag.Bool("truth.override", false, "after a refusal, also run the printed override and judge that")
	showAll   = flag.Bool("truth.show", false, "also print what happened in the seeds that pass")
)

func TestMain(m *testing.M) { harness.Main(m) }

// tally counts the seeds by what they had.
type tally struct {
	mu              sync.Mutex
	outcomes, steps map[string]int
}

func (c *tally) add(r *trial) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, outcome := range r.outcomes {
		c.outcomes[outcome]++
	}
	for _, kind := range r.run.kinds {
		c.steps[kind]++
	}
}

func table(counts map[string]int) string {
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		fmt.Fprintf(&text, "\n%5d %s", counts[name], name)
	}
	return text.String()
}

// TestTruth gives each seed new services, changes them in a run and afterward, and then undoes that
// run or has it reverted. See judge for what it expects.
func TestTruth(t *testing.T) {
	lab := harness.NewLab(t, "systemd", strconv.Itoa(*hostCount))
	seeds := make(chan uint64, *seedCount)
	for i := range *seedCount {
		if !*onlyPlain || newScenario(*firstSeed+i).plain() {
			seeds <- *firstSeed + i
		}
	}
	close(seeds)

	counts := &tally{outcomes: map[string]int{}, steps: map[string]int{}}
	var all sync.WaitGroup
	for i := range *hostCount {
		h := newHost(t, lab, fmt.Sprint("h", i+1))
		all.Go(func() { // ends with the last seed
			for seed := range seeds {
				t.Run(fmt.Sprint(seed), func(t *testing.T) { trySeed(h.in(t), seed, counts) })
			}
		})
	}
	all.Wait()
	t.Logf("outcomes:%s\nsteps:%s", table(counts.outcomes), table(counts.steps))

	if *firstSeed != 1 || *seedCount != defaultRuns || len(counts.outcomes) == 0 {
		return
	}
	seen := table(counts.outcomes)
	for _, want := range []string{"undo: put back", "undo: left alone", "revert", "kill: put-back", "an only copy stayed"} {
		if !strings.Contains(seen, want) {
			t.Errorf("expected the default seeds to include %q", want)
		}
	}
}

func trySeed(h *host, seed uint64, counts *tally) {
	r := &trial{host: h, scenario: newScenario(seed)}
	defer func() {
		if h.T.Failed() || *showAll {
			h.T.Logf("\n%s\nTo repeat this seed: make check NAME=undo-truth SEED=%d RUNS=1", &r.transcript, seed)
		}
		if h.T.Failed() {
			r.outcomes = append(r.outcomes, "FAILED")
		}
		h.T.Logf("outcomes of seed %d: %s", seed, strings.Join(r.outcomes, "; "))
		counts.add(r)
	}()
	r.try()
}
