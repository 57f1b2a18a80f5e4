package strategy_test

import (
	"slices"
	"testing"
	"testing/synctest"
)

// TestOrderOfPlayHosts: the order of a play is that of its batches. The lists of all its
// hosts keep that of the pattern.
func TestOrderOfPlayHosts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const site = `- hosts: b,c,a
  gather_facts: false
  order: reverse_sorted
  serial: 2
  tasks:
    - {debug: {msg: "{{ (ansible_play_hosts + ansible_play_hosts_all + ansible_play_batch) | join }}"}}
`
		_, out, err := run(t.Context(), t, "a\nb\nc\n", site, &scripted{})
		want := []string{"ok: [c] => {", `    "msg": "bcabcacb"`, "ok: [b] => {", `    "msg": "bcabcacb"`, "ok: [a] => {", `    "msg": "bcabcaa"`}
		if got := lines(out, "ok: ", `    "msg"`); err != nil || !slices.Equal(got, want) {
			t.Errorf("%v, %q\n%s", err, got, out)
		}
	})
}
