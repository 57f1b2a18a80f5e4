package playbookcmd

import (
	"slices"
	"testing"

	"volant/internal/jobenv"
)

func TestRunRecordsWhatSkippableTasksRead(t *testing.T) {
	p := newServerProject(t, map[string]string{
		"hosts": "[web]\na ansible_connection=local direct=1 origin=2 included=3 other=4\n",
		"site.yml": `
- hosts: web
  tasks:
    - set_fact: {derived: "{{ origin }}"}
    - debug: {msg: "{{ other }} {{ groups.all }}"}
    - tags: migrate
      block:
        - debug: {msg: "{{ direct }} {{ derived }} {{ groups.web }} {{ lookup('env', 'TOKEN') }}"}
    - {include_tasks: more.yml, tags: migrate}
`,
		"more.yml": `[debug: {msg: "{{ included }}"}]`,
	})
	if got := p.run("playbook", "-i", "hosts", "site.yml").Skippable; got != nil {
		t.Errorf("expected nothing unless the server names tags, got %+v", got)
	}

	p.env[jobenv.SkippableTags] = "seed\nmigrate"
	got := p.run("playbook", "-i", "hosts", "site.yml").Skippable
	if got == nil {
		t.Fatal("expected the reads of the tagged tasks")
	}
	for name, want := range map[string]bool{"direct": true, "origin": true, "included": true, "other": false} {
		if slices.Contains(got.Variables, name) != want {
			t.Errorf("expected %s among %v: %t", name, got.Variables, want)
		}
	}
	if !slices.Equal(got.Groups, []string{"web"}) || !slices.Equal(got.Environment, []string{"TOKEN"}) {
		t.Errorf("expected the group web and the environment variable TOKEN, got %+v", got)
	}
}

func TestRunRecordsWhatHandlersRead(t *testing.T) {
	p := newServerProject(t, map[string]string{
		"hosts": "a ansible_connection=local password=1 other=2\n",
		"site.yml": `
- hosts: a
  tasks: [{debug: {msg: "{{ other }}"}, changed_when: true, notify: h}]
  handlers: [{name: h, debug: {msg: "{{ password }}"}}]
`,
	})
	got := p.run("playbook", "-i", "hosts", "site.yml").Handlers
	if got == nil || !slices.Contains(got.Variables, "password") || slices.Contains(got.Variables, "other") {
		t.Errorf("expected password but not other, got %+v", got)
	}
}
