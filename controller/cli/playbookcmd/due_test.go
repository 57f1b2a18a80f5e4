package playbookcmd

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/report/record"
	"volant/internal/jobenv"
)

// retry runs site.yml with the due handlers of an earlier run, and returns those that it leaves.
func (p *serverProject) retry(due map[string]*record.Due, vars string) (map[string]*record.Due, string, error) {
	p.t.Helper()
	text, err := json.Marshal(due)
	if err != nil {
		p.t.Fatal(err)
	}
	p.pass(record.DueVariable, string(text))
	output, runErr := p.try("playbook", "-i", "h1,", "-c", "local", "site.yml", "-e", vars)

	dir := record.Dir(filepath.Join(p.env["VOLANT_STATE_DIR"], "records"))
	ids, err := dir.IDs()
	if err != nil || len(ids) != 1 {
		p.t.Fatalf("expected one record, got %v, %v\n%s", ids, err, output)
	}
	summary, err := dir.Summary(ids[0])
	if err != nil {
		p.t.Fatal(err)
	}
	due, err = summary.ReadDue()
	if err := errors.Join(err, os.Remove(summary.Path)); err != nil {
		p.t.Fatal(err)
	}
	return due, output, runErr
}

func TestRetryWithoutAPlanRunsTheDueHandler(t *testing.T) {
	const playbook = `
- hosts: all
  handlers:
  - {name: reload, debug: {msg: reloaded}, failed_when: fails == 'handler'}
  tasks:
  - {name: write, debug: {}, changed_when: changes == 'yes', failed_when: fails == 'write', notify: reload, register: conf}
  - {debug: {msg: migrated}, when: conf is changed}
  - {name: later, debug: {}, failed_when: fails == 'later'}
`
	for _, fails := range []string{"handler", "write", "later"} {
		p := newServerProject(t, map[string]string{"site.yml": playbook})
		p.env[jobenv.Converge] = jobenv.ConvergeGuard
		var due map[string]*record.Due
		for _, changes := range []string{"yes", "no"} {
			var output string
			var err error
			if due, output, err = p.retry(due, "changes="+changes+" fails="+fails); err == nil {
				t.Fatalf("%s: expected a failure:\n%s", fails, output)
			}
		}

		for _, want := range []int{1, 0} {
			var output string
			var err error
			due, output, err = p.retry(due, "changes=no fails=nothing")
			if err != nil || strings.Count(output, "reloaded") != want || strings.Contains(output, "migrated") {
				t.Errorf("%s: expected %d reloads and no migration, got %v:\n%s", fails, want, err, output)
			}
		}
	}
}

func TestHandlerThatTheRunOnceGuardStopsStaysDue(t *testing.T) {
	p := newServerProject(t, map[string]string{"site.yml": `
- hosts: all
  handlers: [{name: reload, raw: touch made, run_once: true}]
  tasks: [{name: write, debug: {}, changed_when: changes == 'yes', notify: reload}]
`})
	p.env[jobenv.Converge] = jobenv.ConvergeGuard
	var due map[string]*record.Due
	for _, changes := range []string{"yes", "no"} {
		var output string
		var err error
		due, output, err = p.retry(due, "changes="+changes)
		if err == nil || !strings.Contains(output+err.Error(), "A task with run_once") || due["h1"] == nil || !due["h1"].HasHandlers() {
			t.Fatalf("changes=%s: expected the guard's error and a due handler, got %v, %v:\n%s", changes, err, due, output)
		}
	}
}

func TestTaskThatNeverConnectsLeavesNoHandlerDue(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	vars := fmt.Sprint("ansible_connection=ssh ansible_host=127.0.0.1 ansible_port=", listener.Addr().(*net.TCPAddr).Port)
	if err := listener.Close(); err != nil {
		t.Fatal(err)
	}

	for _, keywords := range []string{"", "loop: [1, 2]", "ignore_unreachable: true"} {
		p := newServerProject(t, map[string]string{"site.yml": `
- hosts: all
  handlers: [{name: reload, debug: {}}]
  tasks:
  - {copy: {dest: /nonexistent/conf, content: new}, notify: reload, ` + keywords + `}
  - fail: {}
`})
		due, output, _ := p.retry(nil, vars)
		if !strings.Contains(output, "Connection refused") {
			t.Fatalf("%q: expected an unreachable host:\n%s", keywords, output)
		}
		if due["h1"] != nil && len(due["h1"].FollowUps) > 0 {
			t.Errorf("%q: expected no due handler, got %+v", keywords, due["h1"].FollowUps)
		}
	}
}
