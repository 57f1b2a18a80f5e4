package playbookcmd

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"volant/controller/project/reads"
)

func TestRunRecordsTheOrderOfGroupsUnlessItCannotMatter(t *testing.T) {
	const order = reads.OrderPrefix + "db"
	cases := []struct {
		expression string
		ordered    bool
	}{
		{"groups.db[0]", true},
		{"groups.db.0", true},
		{"groups['db'][1:]", true},
		{"groups.get('db') | last", true},
		{"groups.db | default([]) | map('upper') | first", true},
		{"groups.db[0] | default('')", true},
		{"groups.db", true},
		{"groups.db | join(',')", true},
		{"lookup('template', 'loop.j2')", true},
		{"groups | to_json", true},
		{"query('inventory_hostnames', 'db')", true},
		{"groups.db | batch(1) | first | sort", true},
		{"groups.db | map('extract', hostvars) | sort(attribute='ansible_connection') | map(attribute='inventory_hostname')", true},
		{"'d1' in groups.db", false},
		{"groups.db | default([]) | map('upper') | sort | join(',')", false},
		{"groups.db | sort | first", false},
		{"(groups.db | sort)[0]", false},
		{"groups.db | length", false},
	}
	files := map[string]string{"hosts": "d1\nd2\n[db]\nd2\nd1\n[all:vars]\nansible_connection=local\n"}
	files["loop.j2"] = "{% for host in groups.db %}{{ host }} {% endfor %}"
	for i, c := range cases {
		files["hosts"] = fmt.Sprintf("h%d\n%s", i, files["hosts"])
		files["site.yml"] += fmt.Sprintf("- {hosts: h%d, tasks: [%s]}\n", i, show(c.expression))
	}

	p := newServerProject(t, files)
	r := p.run("playbook", "-i", "hosts", "site.yml")
	for i, c := range cases {
		if slices.Contains(r.of(fmt.Sprint("h", i), r.Variables), order) != c.ordered {
			t.Errorf("expected %s to read the order: %t", c.expression, c.ordered)
		}
	}
	if got := digestOf(r.inventory.Hosts, r.Values, order, "d2"); got != "0" {
		t.Errorf("expected d2 at position 0, got %q", got)
	}
	if listed := p.list([]string{order}).Values[order]; !maps.Equal(listed, r.Values[order]) {
		t.Errorf("expected the listing to have the positions %v, got %v", r.Values[order], listed)
	}
}
