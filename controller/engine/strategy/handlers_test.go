package strategy_test

import (
	"slices"
	"testing"
)

// TestLaterHandlerShadowsEarlierOne: of two handlers with the same name, only that of the later block runs.
func TestLaterHandlerShadowsEarlierOne(t *testing.T) {
	const site = `- hosts: all
  gather_facts: false
  tasks:
    - {ping: , changed_when: true, notify: restart}
  handlers:
    - block: [{name: restart, debug: {msg: earlier}}]
    - block: [{name: restart, debug: {msg: later}}]
`
	code, out, err := run(t.Context(), t, "a\n", site, &scripted{answer: good})
	if got, want := lines(out, `    "msg"`), []string{`    "msg": "later"`}; err != nil || code != 0 || !slices.Equal(got, want) {
		t.Errorf("got %q, exit code %d, %v; want %q, exit code 0\n%s", got, code, err, want, out)
	}
}
