package jobruns_test

import (
	"strings"
	"testing"

	"volant/internal/testkit/testwait"
)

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

func TestRunForAnAlertDoesNotRepeatAMigration(t *testing.T) {
	t.Parallel()
	s := newStagesSite(t, map[string]string{
		"volant.yml": `defaults: {inventory: hosts, playbook: site.yml}
jobs:
  plain: {alerts: {match: {alertname: plain}}}
  planned: {alerts: {match: {alertname: planned}}, plan: true}
  waves: {alerts: {match: {alertname: waves}}, rollout: {waves: [100%], bake: 0s}}
`,
		"site.yml": `- hosts: all
  gather_facts: false
  tasks: [{shell: "echo migrate >> WORK/log", run_once: true}]
`,
	})
	for _, job := range []string{"plain", "planned", "waves"} {
		body := `{"version": "4", "groupKey": "x", "alerts": [{"status": "firing", "fingerprint": "` + job +
			`", "startsAt": "2026-01-03T03:00:00Z", "labels": {"alertname": "` + job + `", "instance": "h2"}}]}`
		testwait.Until(t, "the inventory", func() bool {
			return s.people["ana"].Call(s.address+"/api/v2/projects/infra/alerts", body, nil) == nil
		})
		testwait.Until(t, "the refusal in the job "+job, func() bool {
			_, runs := s.get("ana", "/api/v2/runs?job=infra/"+job)
			return strings.Contains(runs, "which each run for an alert would repeat")
		})
	}
	s.expectLog()
}
