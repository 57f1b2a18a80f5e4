package jobruns_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"volant/e2e/harness"
)

// TestMaxFailuresCountsTheHostsOfAllBatches fails one host of ten, in the first batch of a play
// that follows one on localhost. The batch is held until the queue has checked the limit.
func TestMaxFailuresCountsTheHostsOfAllBatches(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	s := newUndoSite(t, "", "diff: true")
	s.otherJobs = "  other: {playbook: other.yml, inventory: hosts, parallel: true}\n"
	s.commit("max_failures: 20%", map[string]string{
		"other.yml": "- {hosts: localhost, gather_facts: false, tasks: [debug: {msg: other}]}\n",
		"hosts":     "n[0:9] ansible_connection=local\n",
		"site.yml": `- {hosts: localhost, gather_facts: false, tasks: [debug: {msg: first}]}
- hosts: all
  gather_facts: false
  serial: 2
  tasks:
    - {fail: {msg: broken}, when: inventory_hostname == 'n0'}
    - {shell: "until rm {{ root }}/release; do sleep 0.1; done", when: inventory_hostname == 'n1'}
    - {debug: {msg: "reached {{ inventory_hostname }}"}}
`,
	})
	at, _ := s.post("ana", "/jobs/infra/site", url.Values{"what": {"run"}})
	s.during(at, "broken")
	// The queue checks the limits of all runs when it starts another.
	other, _ := s.post("ana", "/jobs/infra/other", url.Values{"what": {"run"}})
	s.until(other, "1 ok")
	writeTree(t, s.root, map[string]string{"release": ""})
	if request := s.says("/api/v2"+at, `"status":"finished"`); strings.Contains(request, `"cause":"stopped"`) {
		t.Fatalf("expected one failure among ten hosts to be tolerated, got %s", request)
	}
	run := s.until(at, "failed")
	s.says("/api/v2/runs/"+run+"/hosts", `"name":"n9","outcome":"ok"`)
	for _, path := range []string{"/api/v2/runs/" + run + "/hosts/n10/results", "/api/v2/runs/x/events"} {
		if status := s.people["ana"].Get(s.address + path).Status; status != http.StatusNotFound {
			t.Errorf("expected 404 for %s, got %d", path, status)
		}
	}
}
