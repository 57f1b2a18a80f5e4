package jobruns_test

import (
	"net/http"
	"net/url"
	"testing"

	"volant/e2e/harness"
)

// TestMaxFailuresCountsTheHostsOfAllBatches fails one host of ten, in the first batch of a play
// that follows one on localhost. The last task outlasts a pass of the queue.
func TestMaxFailuresCountsTheHostsOfAllBatches(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	s := newUndoSite(t, "", "diff: true")
	s.commit("max_failures: 20%", map[string]string{
		"hosts": "n[0:9] ansible_connection=local\n",
		"site.yml": `- {hosts: localhost, gather_facts: false, tasks: [debug: {msg: first}]}
- hosts: all
  gather_facts: false
  serial: 2
  tasks:
    - {fail: {msg: broken}, when: inventory_hostname == 'n0'}
    - {pause: {seconds: 7}, when: inventory_hostname == 'n1'}
    - {debug: {msg: "reached {{ inventory_hostname }}"}}
`,
	})
	at, _ := s.post("ana", "/jobs/infra/site", url.Values{"what": {"run"}})
	s.says("/api/v2"+at, `"status":"finished"`)
	run := s.until(at, "failed")
	s.says("/api/v2/runs/"+run+"/hosts", `"n9"`)
	for _, path := range []string{"/api/v2/runs/" + run + "/hosts/n10/results", "/api/v2/runs/x/events"} {
		if status := s.people["ana"].Get(s.address + path).Status; status != http.StatusNotFound {
			t.Errorf("expected 404 for %s, got %d", path, status)
		}
	}
}
