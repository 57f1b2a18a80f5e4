package strategy_test

import "testing"

// TestExitCodeOfPlays: a play that no host matches does not clear a failure in the play before.
func TestExitCodeOfPlays(t *testing.T) {
	const failing = "- hosts: a:b\n  gather_facts: false\n  tasks: [{fail: , when: inventory_hostname == 'a'}]\n"
	for site, want := range map[string]int{
		failing: 2,
		failing + "- hosts: nobody\n  tasks: []\n": 2,
		"- hosts: nobody\n  tasks: []\n":           0,
	} {
		if code, out, err := run(t.Context(), t, "a\nb\n", site, &scripted{}); code != want || err != nil {
			t.Errorf("code %d, %v, want %d\n%s", code, err, want, out)
		}
	}
}
