package main

import (
	"slices"
	"strings"
	"testing"
)

// expectWarnings runs volant serve check, and compares the beginnings of its sorted warnings.
func expectWarnings(t *testing.T, dir string, want ...string) {
	t.Helper()
	out, code := called(t, "serve", "check", dir)
	got := slices.DeleteFunc(slices.Sorted(strings.Lines(strings.ReplaceAll(out, dir+"/", ""))), func(line string) bool {
		return !strings.Contains(line, ": warning: ")
	})
	if code != 0 || !slices.EqualFunc(got, want, strings.HasPrefix) {
		t.Errorf("expected the code 0 and the warnings %q, got %d and:\n%s", want, code, out)
	}
}

func TestServeCheckWarnsOnlyAboutHostvarsThatARunLacks(t *testing.T) {
	const (
		fact   = "a.j2:1:4: warning: job site: hostvars reads the fact "
		result = "a.j2:1:4: warning: job site: hostvars reads the result token"
	)
	for _, c := range []struct{ read, task, config, want string }{
		{read: "hostvars.db1.ansible_host"},
		{read: "hostvars[groups['db'][0]]['port']"},
		{read: "hostvars[h].ansible_zone"}, // the inventory sets it
		{read: "hostvars | dict2items | map(attribute='value.ansible_host')"},
		{read: "hostvars[ inventory_hostname ].ansible_fqdn"},
		{read: "ansible_play_hosts[0]"},
		{read: "hostvars[groups['db'][0]]['ansible_default_ipv4'].address", want: fact + "ansible_default_ipv4"},
		{read: "hostvars[h]['ansible_' + device]", want: fact + "ansible_"},
		{read: "hostvars[h].get('ansible_fqdn')", want: fact + "ansible_fqdn"},
		{read: "hostvars.db1.ansible_fqdn", config: "fact_caching = jsonfile\nfact_caching_connection = facts"},
		{read: "hostvars.db1.ansible_fqdn", task: "{setup: {}, delegate_to: db1, delegate_facts: true}"},
		{read: "hostvars.db1.token", task: "{set_fact: {token: a}}", want: result},
		{read: "hostvars.db1.token", task: "{command: id, register: token}", want: result},
		{read: "hostvars.db1.token", task: "{set_fact: {token: a}, delegate_to: db1, delegate_facts: true}"},
	} {
		t.Run(c.read+c.task+c.config, func(t *testing.T) {
			dir := writeTree(t, map[string]string{
				"volant.yml":  "jobs: {site: {playbook: site.yml, inventory: hosts, converge: true, rollout: {waves: [1, 100%]}}}\n",
				"site.yml":    "- hosts: all\n  tasks: [{template: {src: a.j2, dest: /a}}, {include_tasks: '{{ os }}.yml'}, " + c.task + "]\n",
				"hosts":       "db1 ansible_zone=a\n",
				"ansible.cfg": "[defaults]\n" + c.config + "\n",
				"a.j2":        "{{ " + c.read + " }}\n",
			})
			expectWarnings(t, dir, slices.DeleteFunc([]string{c.want}, func(s string) bool { return s == "" })...)
		})
	}
}

func TestServeCheckNamesTheMigrationThatARollbackRefuses(t *testing.T) {
	const (
		refused = `: warning: job site: run_once on "Migrate" makes volant rollback refuse the job`
		rollout = "rollout: {waves: [1, 100%]}"
	)
	for _, c := range []struct {
		job, play string
		want      []string
	}{
		{"", "tasks: [{name: Migrate, command: migrate, run_once: true}]", []string{"site.yml:2:11" + refused}},
		{"", "tasks: [{include_tasks: migrate.yml, run_once: true}]", []string{"migrate.yml:1:3" + refused}},
		{rollout, "tasks: [{name: Migrate, command: migrate, run_once: true}]", []string{"site.yml:2:11" + refused}},
		{rollout, "handlers: [{name: Migrate, command: migrate, run_once: true}]", []string{
			"site.yml:2:14" + refused, `site.yml:2:14: warning: job site: run_once on "Migrate" runs in each wave`,
		}},
		{rollout, "tasks: [{name: Migrate, command: migrate, run_once: true}]\n  roles: [from.galaxy]", []string{
			"site.yml:2:11" + refused, "site.yml:3:11: warning: job site: not searched for run_once, serial and hostvars: The role from.galaxy",
		}},
		{rollout, "tasks: [{command: migrate, args: {creates: /done}, run_once: true}]", nil},
		{"converge: true", "tasks: [{command: id, changed_when: false, run_once: true}, {debug: {}, run_once: true}]", nil},
		{"check: true", "tasks: [{command: migrate, run_once: true}]", nil},
		{"alerts: {match: {alertname: Full}}", "tasks: [{file: {path: /a}, run_once: true, when: not volant_alerts}]", nil},
	} {
		expectWarnings(t, writeTree(t, map[string]string{
			"volant.yml":  "jobs: {site: {playbook: site.yml, inventory: volant.enrolled, " + c.job + "}}\n",
			"site.yml":    "- hosts: all\n  " + c.play + "\n",
			"migrate.yml": "- {name: Migrate, command: migrate}\n",
		}), c.want...)
	}
}
