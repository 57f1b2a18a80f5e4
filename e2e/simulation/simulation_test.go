package simulation

import (
	"flag"
	"testing"
)

var (
	firstSeed = flag.Uint64("simulation.seed", 1, "the seed of the first history")
	histories = flag.Uint64("simulation.count", 24, "the number of histories")
	length    = flag.Int("simulation.steps", 40, "the steps of a history")
)

// enoughHistories is the number from which a test must reach all situations.
const enoughHistories = 200

// situations must each occur in some history.
var situations = []string{
	"several servers", "approved run", "repair", "catch-up", "retry", "undo", "automatic undo", "host left alone", "run beside a hold", "failed gate",
	"drift after a failed gate", "check after a failed gate", "crash during a run", "crash before a start", "crash after a start",
	"push", "rejected request", "canceled request", "released revision", "passed gate", "skipped gate", "long clock jump", "required repair",
	"drift on a rejected revision", "catch-up of a rejected revision", "failure after its hold",
	"arrival", "return", "departure", "batches side by side", "required convergence",
}

func TestHistoriesFollowTheManual(t *testing.T) {
	Prepare(t)
	var required []string
	if *histories >= enoughHistories {
		required = situations
	}
	RunSeeds(t, Seeds{First: *firstSeed, Count: *histories, Required: required, Command: "make check NAME=simulation"}, runHistory)
}

// runHistory returns the situations that a history has reached.
func runHistory(t *testing.T, seed uint64) map[string]bool {
	w := newWorld(t, seed)
	defer w.close()
	for range *length {
		w.step()
	}
	w.drain()
	w.requireRepair()
	w.requireConvergence()
	return w.seen
}
