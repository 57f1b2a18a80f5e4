package jobruns_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"volant/controller/server/setup/settings"
	"volant/controller/server/work/notify"
	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// gatedProject writes a project whose runs create TAG-HOST in a directory, and then wait there for the file TAG.
func gatedProject(t *testing.T, jobs string) (f *fixture, gates string) {
	t.Helper()
	f, gates = bareFixture(t), t.TempDir()
	f.putFile(filepath.Join(f.project, "hosts"), "h1\nh2\nh3\n[moving]\nh1\n[all:vars]\nansible_connection=local\n")
	f.putFile(filepath.Join(f.project, "site.yml"), "- hosts: all:!h3\n  gather_facts: false\n  tasks:\n    - raw: cd "+gates+
		"; touch {{ tag }}-{{ inventory_hostname }}; while [ -d "+gates+" ] && [ ! -e {{ tag }} ]; do sleep 0.05; done\n")
	f.putFile(filepath.Join(f.project, "volant.yml"), "defaults: {inventory: hosts, playbook: site.yml, prompts: {tag: {default: none}}}\njobs:\n"+jobs)
	return f, gates
}

func (f *fixture) putFile(path, text string) {
	f.t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		f.t.Fatal(err)
	}
}

// awaitStarted waits until as many hosts have started as are named, and expects these.
func awaitStarted(t *testing.T, gates string, want ...string) {
	t.Helper()
	var got []string
	testwait.Poll(testwait.Timeout, func() bool {
		got, _ = filepath.Glob(filepath.Join(gates, "*-h?")) // the pattern is valid
		for i := range got {
			got[i] = filepath.Base(got[i])
		}
		return len(got) >= len(want)
	})
	if !slices.Equal(got, want) {
		t.Fatalf("got the started hosts %q, want %q", got, want)
	}
}

func TestConcurrentRunsOnDisjointHosts(t *testing.T) {
	t.Parallel()
	f, gates := gatedProject(t, "  site: {concurrent: true}\n")
	f.start()
	defer func() { f.stop() }()
	run := func(tag, limit string) string {
		f.post("ana", "/jobs/infra/site", url.Values{"what": {"run"}, "limit": {limit}, "prompt.tag": {tag}})
		return fmt.Sprint("/requests/", tag[0]-'a'+1)
	}
	a, b := run("a", "h1"), run("b", "h2")
	awaitStarted(t, gates, "a-h1", "b-h2")
	f.stop()
	f.start()
	c := run("c", "moving")
	f.says(c, "Another run of this job is in progress")
	f.putFile(filepath.Join(gates, "b"), "")
	f.until(b, "h2")
	all, late := run("d", ""), run("e", "h2")
	f.says(late, "Request 4 was made earlier")

	// The group has another host by the time that c can start.
	f.putFile(filepath.Join(f.project, "hosts"), "h1\nh2\nh3\n[moving]\nh2\n[all:vars]\nansible_connection=local\n")
	f.putFile(filepath.Join(gates, "a"), "")
	awaitStarted(t, gates, "a-h1", "b-h2", "c-h2")
	for _, tag := range []string{"c", "d", "e"} {
		f.putFile(filepath.Join(gates, tag), "")
	}
	for _, request := range []string{a, c, all, late} {
		f.until(request, "")
	}
	awaitStarted(t, gates, "a-h1", "b-h2", "c-h2", "d-h1", "d-h2", "e-h2")
	var runs struct{ Items []struct{ Limit string } }
	if err := f.people["ana"].Call(f.address+"/api/v2/runs", "", &runs); err != nil || len(runs.Items) != 5 || runs.Items[0].Limit != "h2" || runs.Items[2].Limit != "moving" {
		t.Errorf("got the runs %+v, %v; want 5, with the requested limits, and no record of a listing", runs, err)
	}
	var host struct{ Jobs []struct{ Status string } }
	if err := f.people["ana"].Call(f.address+"/api/v2/hosts/h1", "", &host); err != nil || len(host.Jobs) != 1 || host.Jobs[0].Status != "in_sync" {
		t.Errorf("got the host %+v, %v; want it in sync", host, err)
	}
}

func TestSchedulesAtOneTimeBothRun(t *testing.T) {
	t.Parallel()
	at := time.Now().UTC().Truncate(time.Second)
	f, gates := gatedProject(t, fmt.Sprintf(`  site:
    schedules:
      - {at: %s, zone: UTC, missed: once, limit: h1, vars: {tag: a}}
      - {at: %[1]s, zone: UTC, missed: once, limit: h2, vars: {tag: b}}
      - {name: every night, cron: "0 3 * * *", zone: UTC}
`, at.Format(time.DateTime)))
	var due atomic.Bool
	f.now = func() time.Time {
		if due.Load() {
			return time.Now()
		}
		return at.Add(-time.Second)
	}
	f.putFile(filepath.Join(gates, "a"), "")
	f.putFile(filepath.Join(gates, "b"), "")
	f.start()
	defer func() { f.stop() }()
	f.says("/jobs/infra/site", "/schedules/every%20night/pause")
	if _, page := f.post("ana", "/jobs/infra/site/schedules/every%20night/pause", url.Values{"reason": {"<freeze>"}}); !strings.Contains(page, "&lt;freeze&gt;") {
		t.Errorf("expected the page to show the pause:\n%s", page)
	}
	due.Store(true)
	awaitStarted(t, gates, "a-h1", "b-h2")
	f.until("/requests/1", "")
	f.until("/requests/2", "")
	if _, page := f.post("ana", "/jobs/infra/site/schedules/every%20night/resume", nil); strings.Contains(page, "Paused by") || !strings.Contains(page, "The date has passed.") {
		t.Errorf("expected a resumed schedule and past dates:\n%s", page)
	}
}

func TestApproversAreNotified(t *testing.T) {
	t.Parallel()
	got := make(chan notify.Notification, 10)
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var n notify.Notification
		if err := json.NewDecoder(r.Body).Decode(&n); err != nil {
			t.Error(err)
		}
		got <- n
	}))
	defer hook.Close()
	f, _ := gatedProject(t, "  site: {approve: leads, notify: [ops, quiet], prompts: {pin: {type: secret}}}\n")
	f.with = func(s *settings.Settings) {
		s.Notify = map[string]settings.Notify{"ops": {Webhook: &settings.Webhook{URL: hook.URL}}, "quiet": {Webhook: &settings.Webhook{URL: hook.URL}, On: []string{"failed"}}}
	}
	f.start()
	defer func() { f.stop() }()
	_, page := f.post("ana", "/access/invitations", url.Values{"name": {"ben"}, "role": {"operator"}})
	f.join("ben", harness.ServerInvitation(page))
	expect := func(outcome string, texts ...string) {
		t.Helper()
		select {
		case n := <-got:
			if n.Outcome != outcome || !strings.HasSuffix(n.URL, "/requests/1") || strings.Contains(fmt.Sprint(n), "hunter22") ||
				slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(n.Text, text) }) {
				t.Errorf("got %+v, want %s with %q and no secret", n, outcome, texts)
			}
		case <-time.After(testwait.Timeout):
			t.Fatalf("expected the notification %s", outcome)
		}
	}
	f.post("ana", "/jobs/infra/site", url.Values{"what": {"run"}, "reason": {"new kernel"}, "prompt.tag": {"a"}, "prompt.pin": {"hunter22"}})
	expect("approval", "Requested by: ana", "Reason: new kernel", "Hosts: h1, h2\n", "Prompt tag: a", "Expires: ")
	f.says("/requests/1", "h1, h2<", "No check has previewed this run.")
	f.post("ben", "/requests/1/reject", url.Values{"reason": {"not today"}})
	expect("rejected", "Rejected by ben. not today")
	f.says("/requests/1", "not today")
}
