package plans

import (
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestPlanSaysHowOftenATaskRuns(t *testing.T) {
	t.Parallel()
	s := localSite(t)
	s.File("site.yml", `
- hosts: h1,h2
  tasks:
  - {name: loop, shell: "echo {{ item }} >> {{ dir }}/loop", loop: [x, x, x]}
  - {copy: {dest: "{{ dir }}/a", content: a}, notify: handler}
  - meta: flush_handlers
  - {copy: {dest: "{{ dir }}/b", content: b}, notify: handler, when: inventory_hostname == 'h1'}
  handlers:
  - {name: handler, shell: "echo ran >> {{ dir }}/log"}
`)
	var listed []string
	for _, e := range s.report(2, "--out", "site.plan").Entries {
		if e.Task.Name == "loop" || e.Task.Handler {
			listed = append(listed, e.Task.Name+" "+strings.Join(e.Hosts, ",")+" "+strconv.Itoa(e.Times))
		}
	}
	if diff := cmp.Diff([]string{"loop h1,h2 3", "handler h1 2", "handler h2 0"}, listed); diff != "" {
		t.Errorf("expected other tasks, hosts and counts (-want +got):\n%s", diff)
	}
	s.volant("plan site.yml", 0, "(3 times)", "(2 times)")

	s.volant("apply site.plan", 0)
	s.has("h1/loop", "x\nx\nx\n", "h1/log", "ran\nran\n", "h2/log", "ran\n")
}

func TestOutReplacesOnlyAPlanOrAnEmptyFile(t *testing.T) {
	t.Parallel()
	s := localSite(t)
	const playbook = `[{hosts: h1, tasks: [copy: {dest: "{{ dir }}/a", content: a}]}]`
	path := s.File("site.yml", playbook)
	s.volant("plan site.yml --out site.yml", 2, "is not a plan")
	if got, err := os.ReadFile(path); err != nil || string(got) != playbook {
		t.Fatalf("expected the playbook to be unchanged, got %q (%v)", got, err)
	}

	s.File("site.plan", "")
	s.volant("plan site.yml --out site.plan", 0)
	s.volant("plan site.yml --out site.plan", 0)
	s.volant("apply site.plan", 0)
	s.has("h1/a", "a")
}
