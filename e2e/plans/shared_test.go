package plans

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/e2e/harness"
)

// sharedPlay uses the same templates before and after one of their inputs becomes uncertain or
// secret. The secrets are weak, so they are hidden only in the tasks that have read them.
const sharedPlay = `
- hosts: all
  vars:
    separator: ","
    weights: "{{ groups.all | map('extract', hostvars, 'weight') | join }}"
    joined: "{{ groups.all | join(separator) }}"
    passwords: "{{ groups.all | map('extract', hostvars, 'db_password') | last }}"
    copies: "{{ groups.all | map('extract', hostvars, 'copied') | last }}"
  tasks:
    - set_fact: {copied: "{{ 'wal' ~ 'nut' }}"}
    - assert: {that: "copies | length == 6"}
    - {name: certain, copy: {dest: "{{ root }}/a", content: "{{ weights }} {{ joined }}"}}
    - {name: password, copy: {dest: "{{ root }}/b", content: "join {{ passwords }}"}}
    - {name: copied password, copy: {dest: "{{ root }}/c", content: "join {{ copies }}"}}
    - {set_fact: {weight: "{{ 1 | random }}", separator: "{{ [','] | random }}"}, when: inventory_hostname == 'h09'}
    - {name: uncertain peer, copy: {dest: "{{ root }}/d", content: "{{ weights }}"}}
    - {name: uncertain on one host, copy: {dest: "{{ root }}/e", content: "{{ joined }}"}}
    - {name: check mode, copy: {dest: "{{ root }}/f", content: "{{ (groups.all + [ansible_check_mode]) | last }}"}}
`

func TestSharedResultsGiveTheSamePlan(t *testing.T) {
	t.Parallel()
	s := siteOf(t, harness.ProjectWith(t, map[string]string{
		"hosts.ini": "h[01:16] ansible_connection=local ansible_python_interpreter=/usr/bin/python3 weight=1 db_password=walnut\n",
		"site.yml":  sharedPlay,
	}), "hosts.ini")
	planWith := func(fastPaths string) string {
		s.Env = append(s.Env, "VOLANT_FAST_PATHS="+fastPaths)
		return s.volant("plan site.yml", 0, "random value", "+join ")
	}

	separate, shared := planWith("off"), planWith("on")
	if diff := cmp.Diff(separate, shared); diff != "" {
		t.Errorf("expected the plan of fast_paths = off (-off +on):\n%s", diff)
	}
	if strings.Contains(shared, "walnut") {
		t.Errorf("expected the password to be hidden:\n%s", shared)
	}
}
