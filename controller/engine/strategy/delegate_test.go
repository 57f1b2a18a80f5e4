package strategy_test

import (
	"slices"
	"testing"
)

// TestDelegateToNumber: a number names no host, whatever the condition says.
func TestDelegateToNumber(t *testing.T) {
	const site = `- hosts: a
  gather_facts: false
  ignore_errors: true
  tasks:
    - {debug: , delegate_to: 1, when: false}
    - {debug: , delegate_to: "{{ 1 + 0.5 }}"}
    - {debug: , delegate_to: "1", when: false}
`
	_, out, err := run(t.Context(), t, "a\n", site, &scripted{})
	want := []string{
		`fatal: [a -> 1]: FAILED! => {"msg": "Task failed: expected string or bytes-like object, got 'int'"}`,
		`fatal: [a -> {{ 1 + 0.5 }}]: FAILED! => {"msg": "Task failed: expected string or bytes-like object, got 'float'"}`,
		`skipping: [a]`,
	}
	if got := lines(out, "fatal", "ok: ", "skipping"); err != nil || !slices.Equal(got, want) {
		t.Errorf("%v, %q\n%s", err, got, out)
	}
}
