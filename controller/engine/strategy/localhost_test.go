package strategy_test

import (
	"slices"
	"testing"
)

// TestNamesOfLocalhost: hostvars looks a host up as the inventory does, so that
// localhost is one host by each of its names, named by a source or not.
func TestNamesOfLocalhost(t *testing.T) {
	const site = `- hosts: localhost
  gather_facts: false
  tasks:
    - set_fact: {z: 1}
    - debug: {msg: "{{ inventory_hostname in hostvars }} {{ hostvars['127.0.0.1'].z }} {{ hostvars['::1'].inventory_hostname }}"}
    - debug: {msg: "{{ ['localhost', '127.0.0.1', 'nobody'] | select('in', hostvars) | join(' ') }} {{ hostvars | length }}"}
`
	for hosts, want := range map[string][]string{
		"a\n":            {`    "msg": "True 1 localhost"`, `    "msg": "localhost 127.0.0.1 1"`},
		"a\nlocalhost\n": {`    "msg": "True 1 localhost"`, `    "msg": "localhost 127.0.0.1 2"`},
	} {
		_, out, err := run(t.Context(), t, hosts, site, &scripted{})
		if err != nil {
			t.Fatal(err)
		}
		if got := lines(out, `    "msg"`); !slices.Equal(got, want) {
			t.Errorf("inventory %q: %q, want %q\n%s", hosts, got, want, out)
		}
	}
}

// TestNameOfImplicitLocalhost: each task names the implicit localhost by how it asks for
// it first, until a play is on it.
func TestNameOfImplicitLocalhost(t *testing.T) {
	const site = `- hosts: a
  gather_facts: false
  tasks:
    - debug: {msg: "{{ hostvars['127.0.0.1'].inventory_hostname }} {{ hostvars['localhost'].inventory_hostname }}"}
    - debug: {msg: "{{ hostvars['localhost'].inventory_hostname }} {{ hostvars['127.0.0.1'].inventory_hostname }}"}
    - debug: {msg: "{{ hostvars['127.0.0.1'].inventory_hostname }}"}
      delegate_to: localhost
- hosts: localhost
  gather_facts: false
  tasks: []
- hosts: a
  gather_facts: false
  tasks:
    - debug: {msg: "{{ hostvars['127.0.0.1'].inventory_hostname }}"}
`
	_, out, err := run(t.Context(), t, "a\n", site, &scripted{})
	want := []string{`    "msg": "127.0.0.1 127.0.0.1"`, `    "msg": "localhost localhost"`, `    "msg": "localhost"`, `    "msg": "localhost"`}
	if got := lines(out, `    "msg"`); err != nil || !slices.Equal(got, want) {
		t.Errorf("%v, %q\n%s", err, got, out)
	}
}
