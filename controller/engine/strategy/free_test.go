package strategy_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"volant/controller/engine/strategy"
	"volant/internal/py/value"
	"volant/wire"
)

// TestFreeAppliesResultsAfterTheRound: with the free strategy every host gets its next task before a
// result of the round takes effect, also where the round takes long.
func TestFreeAppliesResultsAfterTheRound(t *testing.T) {
	const site = `- hosts: all
  gather_facts: false
  strategy: free
  tasks:
    - {ping: , run_once: true}
    - {ping: }
`
	for name, slow := range map[string]time.Duration{"quick": 0, "slow": 1100 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			s := &scripted{answer: func(context.Context, string, *wire.Task) (*value.Dict, error) {
				time.Sleep(slow) // a slow host
				return value.DictOf("failed", true, "msg", "no"), nil
			}}
			code, out, err := run(t.Context(), t, "a\nb\nc\n", site, s, func(o *strategy.Options) { o.Forks = 1 })
			want := []string{`fatal: [a]: FAILED! => {"changed": false, "msg": "no"}`, `fatal: [b]: FAILED! => {"changed": false, "msg": "no"}`, `fatal: [c]: FAILED! => {"changed": false, "msg": "no"}`}
			if got := lines(out, "fatal", "ok"); err != nil || code != 2 || !slices.Equal(got, want) {
				t.Errorf("%s: %d, %v, %q\n%s", name, code, err, got, out)
			}
		})
	}
}
