package main

import (
	"regexp"
	"slices"
	"testing"
)

func TestServeCheckWarnsAboutWhatConvergenceAffects(t *testing.T) {
	const playbook = `- hosts: all
  serial: 2
  tasks:
    - {command: migrate, run_once: true, tags: migrate}
    - debug: {msg: "{{ hostvars[inventory_hostname].a }}"}
    - {debug: {}, when: "ansible_play_hosts | length > 1"}
    - template: {src: peers.j2, dest: /etc/peers}
`
	others := []string{"site.yml:6 the", "peers.j2:2 hostvars"}
	for converge, want := range map[string][]string{
		"false": {"site.yml:4 run_once"}, "true": slices.Insert(slices.Clone(others), 0, "site.yml:4 run_once"), "{run_once: true}": others, "{skip_tags: [migrate]}": others,
	} {
		out, code := called(t, "serve", "check", writeTree(t, map[string]string{
			"volant.yml": "jobs:\n  site: {playbook: site.yml, inventory: volant.enrolled, converge: " + converge + "}\n",
			"site.yml":   playbook, "templates/peers.j2": "peers:\n{{ hostvars['db'].ansible_facts.hostname }}\n",
		}))
		var got []string
		for _, m := range regexp.MustCompile(`([\w.]+:\d+):\d+: warning: job site: (\w+)`).FindAllStringSubmatch(out, -1) {
			got = append(got, m[1]+" "+m[2])
		}
		if code != 0 || !slices.Equal(got, want) {
			t.Errorf("converge: %s: expected 0 and the warnings %q, got %d and:\n%s", converge, want, code, out)
		}
	}
}

func TestServeCheckNamesTheTasksThatStopPartialRuns(t *testing.T) {
	for keys, want := range map[string][]string{
		"remediate: true":                             {"repair"},
		"remediate: {skip_tags: [migrate]}":           nil,
		"alerts: {match: {alertname: Full}}":          {"run for an alert"},
		"schedules: [{every: 1h, catch_up: 1d}]":      {"run of catch_up"},
		"schedules: [{every: 1h}]":                    nil,
		"remediate: true, converge: {run_once: true}": nil,
	} {
		out, code := called(t, "serve", "check", writeTree(t, map[string]string{
			"volant.yml": "jobs:\n  site: {playbook: site.yml, inventory: volant.enrolled, watch: true, " + keys + "}\n",
			"site.yml":   "- hosts: all\n  tasks:\n    - {command: migrate, run_once: true, tags: migrate}\n    - debug: {var: hostvars.db.a}\n",
		}))
		var got []string
		for _, m := range regexp.MustCompile(`site.yml:\d+:\d+: warning: job site: run_once on "command" stops a (.*) if it`).FindAllStringSubmatch(out, -1) {
			got = append(got, m[1])
		}
		if code != 0 || !slices.Equal(got, want) {
			t.Errorf("%s: expected 0 and warnings for %q, got %d and:\n%s", keys, want, code, out)
		}
	}
}
