package strategy_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
)

// TestMaxFailPercentageMustBeExceeded: a play continues when exactly that share of its hosts has failed.
func TestMaxFailPercentageMustBeExceeded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const site = `- hosts: all
  gather_facts: false
  max_fail_percentage: %d
  tasks:
    - {fail: , when: inventory_hostname == 'a'}
    - ping:
`
		for limit, want := range map[int][]string{
			24: {"NO MORE HOSTS LEFT", "NO MORE HOSTS LEFT"},
			25: {"ok: [b]", "ok: [c]", "ok: [d]"},
		} {
			code, out, err := run(t.Context(), t, "a\nb\nc\nd\n", fmt.Sprintf(site, limit), &scripted{answer: good})
			if got := lines(out, "ok: ", "NO MORE"); err != nil || code != 2 || !slices.Equal(got, want) {
				t.Errorf("limit %d: got %q, exit code %d, %v; want %q, exit code 2\n%s", limit, got, code, err, want, out)
			}
		}
	})
}
