package plans

import (
	"testing"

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

func TestSharedResultsKeepUncertaintyAndSecrets(t *testing.T) {
	t.Parallel()
	s := siteOf(t, harness.ProjectWith(t, map[string]string{
		"hosts.ini": "h[01:16] ansible_connection=local ansible_python_interpreter=/usr/bin/python3 weight=1 db_password=walnut\n",
		"site.yml":  sharedPlay,
	}), "hosts.ini")
	out := s.volant("plan site.yml", 0,
		"/a  0644  site.yml", "+1111111111111111 h01,h02,",
		"/d  0644  content=(known at apply)",
		"(15 hosts)\n  + file     "+s.root+"/e  0644  site.yml",
		"h09 (1 host)\n  + file     "+s.root+"/e  0644  content=(known at apply)",
		"+join ********", "+False")
	s.lacks(out, "walnut", "/d  0644  site.yml", "+True")
}
