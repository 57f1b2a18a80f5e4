package strategy_test

import (
	"context"
	"slices"
	"testing"

	"volant/actions"
	"volant/controller/engine/strategy"
)

// TestPauseInLoop: what pause shows comes after the results of earlier items and attempts.
func TestPauseInLoop(t *testing.T) {
	const site = `- hosts: a
  gather_facts: false
  tasks:
    - {pause: {seconds: 1}, loop: [x, y]}
    - {pause: {seconds: 1}, until: false, retries: 1, delay: 0, ignore_errors: true}
`
	keys := func(context.Context, string, actions.Keys) (string, bool, error) { return "", true, nil }
	_, out, err := run(t.Context(), t, "a\n", site, &scripted{}, func(o *strategy.Options) { o.Keys = keys })
	want := []string{
		"Pausing for 1 seconds", "ok: [a] => (item=x)", "Pausing for 1 seconds", "ok: [a] => (item=y)",
		"Pausing for 1 seconds", "FAILED - RETRYING: [a]: pause (1 retries left).", "Pausing for 1 seconds",
	}
	if got := lines(out, "Pausing", "ok: [a] => (item", "FAILED"); err != nil || !slices.Equal(got, want) {
		t.Errorf("%v, %q\n%s", err, got, out)
	}
}
