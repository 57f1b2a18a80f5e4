package run_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"volant/controller/engine/run"
	"volant/controller/project/config"
	"volant/controller/project/lang/vault"
	"volant/controller/report/events"
)

// results collects what tasks of debug say, and everything else.
type results struct {
	text []string
	all  []events.Event
}

// Event implements events.Callback.
func (r *results) Event(e events.Event) {
	r.all = append(r.all, e)
	if e, ok := e.(events.Result); ok {
		msg, _ := e.Value.Lookup("msg").(string)
		r.text = append(r.text, msg)
	}
}

// start runs a playbook in a directory of its own.
func start(t *testing.T, playbook string, request run.Request) (*run.Summary, []string, error) {
	t.Helper()
	s, got, err := record(t, playbook, request)
	return s, got.text, err
}

// record is start with every event.
func record(t *testing.T, playbook string, request run.Request) (*run.Summary, *results, error) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "site.yml"), []byte(playbook), 0o600); err != nil {
		t.Fatal(err)
	}
	getenv := func(name string) (string, bool) {
		if name != "VOLANT_ANSIBLE_CORE" {
			return "", false
		}
		return os.Getenv(name), true
	}
	cfg, err := config.Load(config.Source{Getenv: getenv, Dir: dir, Home: dir})
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	p := &run.Project{
		Surroundings: run.Surroundings{Dir: dir, Home: dir, Getenv: getenv, Release: "test"},
		Config:       cfg, Display: events.NewDisplay(&out, &out, nil),
	}
	if err := p.Secrets(t.Context(), vault.Wanted{}, nil); err != nil {
		t.Fatal(err)
	}
	request.Playbooks = []string{"site.yml"}
	prepared, err := p.Prepare(t.Context(), nil, request, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer prepared.Close()
	var got results
	s, err := prepared.Run(t.Context(), func(bus *events.Bus) error {
		bus.Add(&got)
		return nil
	})
	return s, &got, err
}

// TestMessagesAreEvents: messages for the operator are events with their host and task, including those from
// before the run.
func TestMessagesAreEvents(t *testing.T) {
	const playbook = `
- hosts: localhost
  gather_facts: false
  vars: {item: taken}
  tasks:
    - {name: Loop, command: "true", loop: [1]}
    - {name: Reserved, set_fact: {hosts: 1}}
`
	_, got, err := record(t, playbook, run.Request{})
	if err != nil {
		t.Fatal(err)
	}
	var told []string
	for _, e := range got.all {
		if m, ok := e.(events.Message); ok && m.Kind != events.VerboseMessage {
			task := ""
			if m.Task != nil {
				task = m.Task.Name
			}
			told = append(told, strings.Join([]string{m.Kind.String(), m.Host, task, m.Text}, "|"))
		}
	}
	for _, want := range []string{
		"warning|||No inventory was parsed, only implicit localhost is available",
		"warning|localhost|Loop|The loop variable 'item' is already in use.",
		"warning|||Found variable using reserved name 'hosts'.",
	} {
		if !slices.ContainsFunc(told, func(s string) bool { return strings.HasPrefix(s, want) }) {
			t.Errorf("no %q in\n%s", want, strings.Join(told, "\n"))
		}
	}
}

// TestTimingSeparatesSetup: connecting to a host and resolving its module do not count as network time.
func TestTimingSeparatesSetup(t *testing.T) {
	_, got, err := record(t, "- hosts: localhost\n  gather_facts: false\n  tasks: [{command: 'true'}]\n", run.Request{})
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range got.all {
		if r, ok := e.(events.Result); ok && (r.Timing.Union <= 0 || r.Timing.Connect <= 0 || r.Timing.Wire <= 0) {
			t.Errorf("%+v", r.Timing)
		}
	}
}

// TestRunsAreIndependent: runs in one process are independent: each has its own directory, variables, facts and
// files.
func TestRunsAreIndependent(t *testing.T) {
	const playbook = `
- hosts: localhost
  gather_facts: false
  tasks:
    - shell: pwd > here; cat here
      register: where
    - set_fact: {mine: "{{ who }} {{ who }}"}
    - debug: {msg: "{{ who }}: {{ mine }} {{ where.stdout == playbook_dir }}"}
`
	var wg sync.WaitGroup
	for _, who := range []string{"one", "two", "three"} {
		wg.Go(func() { // ends with the run
			s, said, err := start(t, playbook, run.Request{ExtraVars: []string{"who=" + who}})
			if err != nil || s.Code != 0 {
				t.Errorf("%s: %+v, %v", who, s, err)
				return
			}
			want := who + ": " + who + " " + who + " True"
			if n := strings.Count(strings.Join(said, "\n"), want); n == 0 {
				t.Errorf("%s: %q", who, said)
			}
		})
	}
	wg.Wait()
}

// TestSummaryCountsFailures: the summary has the exit code and the counts of a run.
func TestSummaryCountsFailures(t *testing.T) {
	s, _, err := start(t, "- hosts: localhost\n  gather_facts: false\n  tasks: [{fail: {msg: no}}]\n", run.Request{})
	if err != nil || s.Code != run.CodeUsage || s.Stats.Host("localhost").Failed != 1 {
		t.Errorf("%+v, %v", s, err)
	}
}
