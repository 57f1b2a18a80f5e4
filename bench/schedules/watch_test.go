package schedules_test

import (
	"database/sql"
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

var watched = flag.Int("serve.watch", 0, "how many watched hosts drift at once")

const (
	// shownWithin is how long the drift of all hosts may take to be shown.
	shownWithin = time.Minute
	// A schedule fires every 5 seconds on average. One is that of the watched job.
	watchJobs = "defaults: {inventory: hosts, playbook: site.yml, parallel: true}\njobs:\n  j00: {watch: true, schedules: [{every: 1m, spread: 1m, check: true, limit: s00002}]}\n"
	otherJob  = "  j%02d: {playbook: ping.yml, limit: g%02[1]d, schedules: [{every: 1m, spread: 1m, check: true}]}\n"
	otherJobs = 11
)

// checked are tasks of an ordinary playbook: each has something to render.
const checked = `
  - file: {path: "/srv/{{ app }}", state: directory, owner: "{{ owner }}", mode: "0755"}
  - apt: {name: "{{ app }}", state: present}
  - lineinfile: {path: "/etc/{{ app }}.conf", regexp: "^port=", line: "port={{ port }}"}
  - service: {name: "{{ app }}", state: started, enabled: true}
  - user: {name: "{{ owner }}", shell: /bin/false}
    when: owner != 'root'
`

// TestWatch lets all hosts drift at once while one floods the server with hints and schedules fire.
func TestWatch(t *testing.T) {
	if *watched == 0 {
		t.Skip("make bench NAME=watch measures this")
	}
	b := &bench{t: t, bin: os.Getenv("VOLANT_BIN"), project: t.TempDir(), seen: map[string]*record.Summary{}}
	b.simulate(*watched)
	b.put(b.project, "ansible.cfg", "[defaults]\ninterpreter_python = /usr/bin/python3\nforks = 500\n")
	b.put(b.project, "ping.yml", "- hosts: all\n  gather_facts: false\n  tasks:\n  - ping:\n")
	b.put(b.project, "site.yml", "- hosts: all\n  gather_facts: false\n  vars: {app: nginx, owner: www, port: 8080}\n  tasks:"+strings.Repeat(checked, 2))
	b.put(b.project, "volant.yml", "jobs:\n  j00: {inventory: hosts, playbook: site.yml, watch: true}\n")
	b.configure()
	b.start()
	client := harness.ServerLogin(t, &http.Client{Timeout: time.Minute}, b.server.URL+b.server.FirstLink(), "ana")
	db, err := sql.Open("sqlite", harness.ServerSQLite(b.dir))
	if err == nil {
		err = client.Call(b.server.URL+"/api/v2/jobs/bench/j00/launch", "{}", nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close() //nolint:errcheck // only read
	count := func(query string) (n int) {
		if err := db.QueryRow("SELECT count(*) FROM " + query).Scan(&n); err != nil {
			t.Fatal(err)
		}
		return n
	}
	testwait.Within(t, 5*time.Minute, "all hosts to be watched", func() bool { return count(`watches WHERE body NOT LIKE '%"problem"%'`) == *watched })

	jobs := watchJobs
	for i := range otherJobs {
		jobs += fmt.Sprintf(otherJob, i+1)
	}
	b.put(b.project, "volant.yml", jobs)
	testwait.Until(t, "schedules to fire", func() bool { return count("firings") > 0 })
	drifted := time.Now()
	b.put(filepath.Dir(b.dir), "flood", "s00001") // it is ignored for a while, so its own drift is not awaited
	b.put(filepath.Dir(b.dir), "drift", "*")
	testwait.Within(t, 5*time.Minute, "all hosts to be shown as drifted", func() bool {
		return count("host_jobs WHERE state = 'drifted' AND job = (SELECT id FROM jobs WHERE name = 'bench/j00')"+
			" AND host <> (SELECT id FROM hosts WHERE name = 's00001')") == *watched-1
	})
	shown := time.Since(drifted)
	testwait.Until(t, "the flood to be shown", func() bool { return count("watches WHERE body LIKE '%too many hints%'") == 1 })
	time.Sleep(time.Until(drifted.Add(time.Minute))) // every schedule fires once
	until := time.Now()
	testwait.Until(t, "scheduled runs to end", func() bool {
		return count(fmt.Sprint("requests WHERE who = 'schedule' AND state <> 'over' AND asked < ", until.UnixMilli())) == 0
	})

	runs, late, worst, records := 0, 0, time.Duration(0), b.records()
	for job, planned := range b.firings() {
		for at, f := range planned {
			if at.Before(drifted) || at.After(until) {
				continue
			}
			runs++
			if len(records[f.request]) == 0 {
				t.Fatalf("%s of %s did not run: %s", job, at.Format(time.TimeOnly), f.why)
			}
			delay := records[f.request][0].Begun.Sub(at)
			worst = max(worst, delay)
			if delay > lateAfter {
				late++
			}
		}
	}
	checks := count("requests WHERE who = 'watch'")
	if checks > 20 {
		t.Errorf("got %d checks, want at most 20", checks)
	}
	fmt.Printf("beside a host that floods, %d were shown as drifted after %s, with %d checks in all; %d of %d scheduled runs were late, and the latest started after %s; server %d MB\n",
		*watched-1, shown.Round(100*time.Millisecond), checks, late, runs, worst.Round(time.Millisecond), b.server.Memory()>>20)
	if shown > shownWithin || late > 0 || runs <= otherJobs {
		t.Errorf("want all hosts within %s, and a run of each schedule within %s of its time", shownWithin, lateAfter)
	}
}
