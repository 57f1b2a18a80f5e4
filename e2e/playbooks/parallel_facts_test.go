package playbooks

import (
	"fmt"
	"testing"

	"volant/e2e/harness"
)

// TestParallelFacts: each of two fact modules ends only after the other has started.
func TestParallelFacts(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, "process", "1")
	for me, other := range map[string]string{"a": "b", "b": "a"} {
		l.File("library/facts_"+me, fmt.Sprintf(`#!/bin/sh
# WANT_JSON
touch "$HOME/%[1]s"
for i in $(seq 600); do
  [ -e "$HOME/%[2]s" ] && exec echo '{"ansible_facts": {"seen_by_%[1]s": true}}'
  sleep 0.1
done
`, me, other))
	}
	out, code := l.Playbook(`- hosts: all
  vars: {ansible_facts_modules: [facts_a, facts_b], ansible_facts_parallel: true}
  tasks:
    - assert: {that: [seen_by_a, seen_by_b]}
`)
	l.Want(out, code, 0)
}
