package playbookcmd

import (
	"slices"
	"testing"

	"volant/internal/jobenv"
)

func TestTasksThatDependOnAChangeAreRecordedAsHandlers(t *testing.T) {
	p := newServerProject(t, map[string]string{
		"hosts":        "a ansible_connection=local always=1 direct=1 in_block=1 included=1 origin=1 skipped=1\n",
		"included.yml": "[" + show("included") + "]",
		"site.yml": `
- hosts: a
  tasks:
    - {debug: {msg: "{{ always }}"}, changed_when: true, register: x}
    - {debug: {msg: "{{ direct }}"}, when: x.changed}
    - {block: [{debug: {msg: "{{ in_block }}"}}], when: x is changed}
    - set_fact: {first: "{{ origin }}"}
    - set_fact: {second: "{{ first }}"}
    - {debug: {msg: "{{ second }}"}, when: x.changed}
    - {debug: {}, loop: ["{{ skipped }}"], when: not x.changed}
    - {include_tasks: included.yml, when: x.changed}
`,
	})

	handlers := p.run("playbook", "-i", "hosts", "site.yml").Handlers
	if handlers == nil {
		t.Fatal("expected the reads of handlers")
	}
	for name, want := range map[string]bool{"always": false, "direct": true, "in_block": true, "included": true, "origin": true, "skipped": false} {
		if slices.Contains(handlers.Variables, name) != want {
			t.Errorf("expected %s among %q: %t", name, handlers.Variables, want)
		}
	}
}

func TestConfirmedVariablesAreRecordedWithoutAReader(t *testing.T) {
	p := newServerProject(t, map[string]string{"hosts": "a port=1\nb port=2\n", "site.yml": "[{hosts: a, tasks: [debug: {}]}]"})
	p.env[jobenv.ConfirmedVariables] = "port"
	if r := p.run("playbook", "-i", "hosts", "site.yml"); len(r.Values["port"]) != 2 || r.Variables["port"] != "" {
		t.Errorf("expected two values and no reader, got %+v", r.Reads)
	}
}

func TestReadsOfHandlersAreRecordedByHost(t *testing.T) {
	p := newServerProject(t, map[string]string{
		"hosts": "a\nb\n[all:vars]\nport=1\nlogin=local\nansible_connection={{ login }}\n",
		"site.yml": `
- hosts: all
  tasks:
    - set_fact: {listen: "{{ port }}"}
    - {debug: {msg: "{{ listen }}"}, changed_when: inventory_hostname == 'b', notify: h}
  handlers: [{name: h, debug: {msg: "{{ port }}"}}]
`,
	})

	r := p.run("playbook", "-i", "hosts", "site.yml")
	if r.ByHandlers.Variables["port"] != "1" {
		t.Errorf("expected only b as a reader of port, got %+v", r.ByHandlers)
	}
	if r.Variables["login"] != "0-1" || r.ByHandlers.Variables["login"] != "" {
		t.Errorf("expected login as an input of the hosts but not of the handler, got %v and %+v", r.Variables, r.ByHandlers)
	}
}

func TestReadsOfEachHandlerAndOfFailedTasksAreRecorded(t *testing.T) {
	p := newServerProject(t, map[string]string{
		"hosts": "a ansible_connection=local port=1 lost=1\n",
		"site.yml": `
- hosts: a
  tasks:
    - {fail: {msg: "{{ port }} {{ lost }}"}, ignore_errors: true}
    - {debug: {}, changed_when: true, notify: [first, second]}
  handlers:
    - {name: first, debug: {msg: "{{ port }}"}}
    - {name: second, debug: {msg: "{{ port }}"}}
    - {name: third, debug: {msg: "{{ port }}"}}
`,
	})

	r := p.run("playbook", "-i", "hosts", "site.yml")
	readers := 0
	for _, handler := range r.EachHandler {
		if handler != nil && handler.Variables["port"] == "0" {
			readers++
		}
	}
	if len(r.EachHandler) != 3 || readers != 2 {
		t.Errorf("expected 2 of 3 handlers to read port, got %d of %d", readers, len(r.EachHandler))
	}
	if got := r.OnlyFailed.Variables; got["lost"] != "0" || got["port"] != "" {
		t.Errorf("expected lost but not port among the reads of only failed tasks, got %v", got)
	}
}
