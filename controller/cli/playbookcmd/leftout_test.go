package playbookcmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/internal/jobenv"
)

func TestAutomaticLimitRefusesWhatOtherHostsWouldHaveProduced(t *testing.T) {
	const hosts = "[web]\nweb[1:8] zone=a\n[lb]\nlb[1:2]\n[all:vars]\nansible_connection=local\n"
	const ofPeers = "groups.web | map('extract', hostvars) | selectattr('%s', 'defined') | list | length"
	peers := func(name string) string { return strings.Replace(ofPeers, "%s", name, 1) }
	for _, c := range []struct{ name, play, reads, refusal string }{
		{"facts", "gather_facts: true", peers("ansible_hostname"), "reads ansible_hostname of web1"},
		{"ansible_facts", "tasks: [setup: {}]", "hostvars.web2.ansible_facts.fqdn | default('')", "reads ansible_facts of web2"},
		{"set_fact", "tasks: [set_fact: {weight: 2}]", peers("weight"), "reads weight of web1"},
		{"register", "tasks: [{debug: {}, register: probe}]", "'probe' in hostvars.web3", "reads probe of web3"},
		{"group_by", `tasks: [group_by: {key: "zone_{{ zone }}"}]`, "groups.zone_a | default([])", `reads groups["zone_a"]`},
		{"all groups", `tasks: [group_by: {key: "{{ zone }}"}]`, "groups | list", `reads groups["*"]`},
		{"add_host", "tasks: [add_host: {name: new, groups: 'x,spare'}]", "groups.spare | default([])", `reads groups["spare"]`},

		{"inventory variable", "gather_facts: true", peers("zone"), ""},
		{"connection variable", "gather_facts: true", peers("ansible_host"), ""},
		{"variable that nothing sets", "tasks: [set_fact: {weight: 2}]", peers("height"), ""},
		{"facts that no play gathers", "gather_facts: false", peers("ansible_hostname"), ""},
		{"group with another prefix", `tasks: [group_by: {key: "zone_{{ zone }}"}]`, "groups.drain | default([])", ""},
		{"group of the inventory", `tasks: [group_by: {key: "{{ zone }}"}]`, "groups.web", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := newServerProject(t, map[string]string{
				"hosts": hosts, "list.j2": "{{ " + c.reads + " }}",
				"site.yml": "- hosts: web\n  " + c.play + "\n- hosts: lb\n  tasks:\n" +
					"  - template: {src: list.j2, dest: '{{ playbook_dir }}/{{ inventory_hostname }}'}\n    ignore_errors: true\n",
			})
			p.env[jobenv.AutomaticLimit] = "true"
			output, err := p.try("playbook", "-i", "hosts", "site.yml", "--limit", "lb")

			refused := c.refusal != ""
			if (err != nil) != refused || !strings.Contains(strings.ReplaceAll(output, `\"`, `"`), c.refusal) {
				t.Errorf("expected the refusal %q, got %v:\n%s", c.refusal, err, output)
			}
			for _, host := range []string{"lb1", "lb2"} {
				if _, err := os.Stat(filepath.Join(p.dir, host)); os.IsNotExist(err) != refused {
					t.Errorf("expected the file of %s to be absent: %t, got %v", host, refused, err)
				}
			}
		})
	}
}

func TestLimitOfAUserRefusesNothing(t *testing.T) {
	p := newServerProject(t, map[string]string{
		"hosts":    "web\nlb\n[all:vars]\nansible_connection=local\n",
		"site.yml": "- hosts: web\n  gather_facts: true\n- hosts: lb\n  tasks: [debug: {var: hostvars.web.ansible_facts}]\n",
	})
	p.run("playbook", "-i", "hosts", "site.yml", "--limit", "lb")
}
