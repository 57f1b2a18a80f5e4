package jobruns_test

import "testing"

func TestRunOnceInSlicesAndWaves(t *testing.T) {
	t.Parallel()
	s := newStagesSite(t, map[string]string{
		"volant.yml": `defaults: {inventory: hosts, playbook: site.yml}
jobs:
  sliced: {slices: 2}
  waves: {rollout: {waves: [1, 100%], bake: 0s}}
`,
		"site.yml": `- hosts: all
  gather_facts: false
  order: reverse_sorted
  tasks:
    - {shell: "echo migrate {{ inventory_hostname }} >> WORK/log", run_once: true}
    - {shell: "grep migrate WORK/log", notify: reload}
  handlers:
    - {name: reload, shell: "echo reload {{ inventory_hostname }} >> WORK/log", run_once: true}
`,
	})
	s.reaches(s.launch("sliced", "{}"), "failed")
	s.expectLog()
	s.reaches(s.launch("sliced", `{"limit": "h2"}`), "succeeded")
	s.expectLog("migrate h2", "reload h2")
	s.reaches(s.launch("waves", "{}"), "succeeded")
	s.expectLog("migrate h3", "reload h3", "reload h2")
}
