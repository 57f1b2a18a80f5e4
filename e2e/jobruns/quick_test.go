package jobruns_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"testing"
	"time"

	"volant/controller/server/web/api"
	"volant/e2e/harness"
)

// Latency targets. A single measurement is unreliable, so the best of several counts.
const (
	clickToTask  = 200 * time.Millisecond // from the click to the first task on a host
	freeToBegun  = 100 * time.Millisecond // from a free place to the next run
	measurements = 12
)

var taskBegan = regexp.MustCompile(`"r\.stdout": "(\d+)"`)

var otherInventory = flag.String("inventory", "", "TestRunsStartPromptly uses the hosts of this inventory, which must have the same clock")

// TestRunsStartPromptly measures how long a run waits for the server.
func TestRunsStartPromptly(t *testing.T) {
	f := newFixture(t)
	hosts := "web1 ansible_connection=local\n"
	if path := *otherInventory; path != "" {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		hosts = string(text)
	}
	f.write(map[string]string{
		"mark.yml":   "- hosts: all\n  gather_facts: false\n  tasks:\n    - {name: Mark, shell: 'date +%s%N', register: r}\n    - {debug: {var: r.stdout}}\n",
		"hosts":      hosts,
		"volant.yml": "jobs:\n  mark: {playbook: mark.yml, inventory: hosts}\n",
	})
	best := time.Hour
	for n := 0; n < measurements && (n < 3 || best > harness.LatencyLimit(clickToTask)); n++ {
		clicked := time.Now()
		at, _ := f.post("ana", "/jobs/infra/mark", url.Values{"what": {"run"}, "reason": {fmt.Sprint("measured ", n)}}) // or it is a double click
		run := f.until(at, "1 host")
		_, text := f.get("ana", "/runs/"+run+"/text")
		began := taskBegan.FindStringSubmatch(text)
		if began == nil {
			t.Fatalf("no time in:\n%s", text)
		}
		ns, err := strconv.ParseInt(began[1], 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		best = min(best, time.Unix(0, ns).Sub(clicked))
	}
	t.Logf("from the click to the first task: %d ms", best.Milliseconds())
	if best > harness.LatencyLimit(clickToTask) {
		t.Errorf("from the click to the first task it takes %s, more than %s", best, clickToTask)
	}

	// The second run of a job waits for the end of the first.
	best = time.Hour
	for n := 0; n < measurements && (n < 3 || best > harness.LatencyLimit(freeToBegun)); n++ {
		f.post("ana", "/jobs/infra/mark", url.Values{"what": {"run"}, "reason": {fmt.Sprint("first ", n)}})
		at, _ := f.post("ana", "/jobs/infra/mark", url.Values{"what": {"run"}, "reason": {fmt.Sprint("second ", n)}})
		f.until(at, "1 host")
		_, body := f.get("ana", "/api/v2/runs?limit=2")
		var runs api.Page[api.Run]
		if err := json.Unmarshal([]byte(body), &runs); err != nil || len(runs.Items) != 2 {
			t.Fatalf("%v\n%s", err, body)
		}
		if wait := runs.Items[0].StartedAt.Sub(runs.Items[1].FinishedAt); wait > 0 {
			best = min(best, wait)
		}
	}
	t.Logf("from a free place to the next run: %d ms", best.Milliseconds())
	if best > harness.LatencyLimit(freeToBegun) {
		t.Errorf("from a free place to the next run it takes %s, more than %s", best, freeToBegun)
	}
}
