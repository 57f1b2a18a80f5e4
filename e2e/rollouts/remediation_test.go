package rollouts

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/testwait"
)

// TestEditIsFoundAndRepaired starts no check itself: the host's agent reports the edit.
func TestEditIsFoundAndRepaired(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	l := harness.NewLab(t, "process", "1")
	conf := l.File("hosts/app.conf", "")
	log := l.File("hosts/log", "")
	const job = "jobs:\n  site: {playbook: site.yml, inventory: hosts, watch: true, notify: ops, %s}\n"
	s := &site{t: t, git: gittest.New(t)}
	s.commit(map[string]string{
		"volant.yml": fmt.Sprintf(job, ""),
		"hosts":      read(t, l.Inventory()),
		"site.yml": "- hosts: all\n  gather_facts: false\n  tasks:\n    - {name: Configure, template: {src: app.j2, dest: '" + conf + "'}}\n" +
			"    - {shell: 'echo migrated >>" + log + "', tags: migrate}\n    - shell: 'echo {{ volant_run_trigger }} >>" + log + "'\n",
	})
	var notifications atomic.Int32
	hook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { notifications.Add(1) }))
	t.Cleanup(hook.Close)
	s.serve(l, fmt.Sprintf("notify: {ops: {webhook: {url: %q}, on: [drifted]}}\n", hook.URL))
	s.shows(strings.Replace(s.rollOut("managed\n"), "pipelines", "requests", 1), `"status":"finished"`)
	s.shows("/jobs/infra/site", "1 host watched")

	l.File("hosts/app.conf", "edited\n")
	s.shows("/api/v2/hosts/h1", `"task":"Configure"`)
	s.shows("/", "-edited")
	if got := read(t, conf); got != "edited\n" {
		t.Fatalf("expected the edit to stay without remediate, got %q", got)
	}

	s.commit(map[string]string{"volant.yml": fmt.Sprintf(job, "remediate: {grace: 0s, skip_tags: [migrate]}")})
	s.shows("/api/v2/requests?status=finished", "Check after request")
	s.shows("/api/v2/hosts/h1", `"status":"in_sync"`)
	if got := read(t, conf); got != "managed\n" {
		t.Errorf("expected the file to be repaired, got %q", got)
	}
	if got := read(t, log); got != "migrated\nuser\nremediation\n" {
		t.Errorf("expected the repair to skip the migration and to name its trigger, got %q", got)
	}

	// A pending commit changes the same file.
	s.commit(map[string]string{"volant.yml": fmt.Sprintf(job, ""), "app.j2": "pending\n"})
	s.sync()
	if err := s.user.Call(s.url+"/api/v2/jobs/infra/site/launch", `{"check": true}`, nil); err != nil {
		t.Fatal(err)
	}
	s.shows("/api/v2/requests?status=finished", "Pending changes may hide drift")
	s.shows("/api/v2/hosts/h1", `"status":"pending`)
	l.File("hosts/app.conf", "hidden\n")
	s.shows("/api/v2/hosts/h1", `"status":"drifted"`)
	s.shows("/", "-hidden")
	testwait.Until(t, "both edits are notified", func() bool { return notifications.Load() == 2 })
	s.commit(map[string]string{"volant.yml": fmt.Sprintf(job, "remediate: {grace: 0s}")})
	testwait.Until(t, "the applied revision is restored", func() bool { return read(t, conf) == "managed\n" })
	s.shows("/api/v2/hosts/h1", `"status":"pending`)
}

// TestEditAfterARollbackIsRepaired leaves the rejected commit as the newest one.
func TestEditAfterARollbackIsRepaired(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	l := harness.NewLab(t, "process", "1")
	conf := l.File("hosts/app.conf", "")
	const job = "jobs:\n  site: {playbook: site.yml, inventory: hosts, watch: true, %s}\n"
	s := &site{t: t, git: gittest.New(t)}
	s.commit(map[string]string{
		"volant.yml": fmt.Sprintf(job, ""),
		"hosts":      read(t, l.Inventory()),
		"site.yml":   "- hosts: all\n  gather_facts: false\n  tasks:\n    - {name: Configure, template: {src: app.j2, dest: '" + conf + "'}}\n",
	})
	s.serve(l, "")
	for _, version := range []string{"released\n", "rejected\n"} {
		s.shows(strings.Replace(s.rollOut(version), "pipelines", "requests", 1), `"status":"finished"`)
	}
	var rollback struct{ ID int64 }
	s.call("jobs/infra/site/rollback", "{}", &rollback)
	s.shows(fmt.Sprint("/api/v2/requests/", rollback.ID), `"status":"finished"`)
	s.shows("/api/v2/hosts/h1", `"reasons":["applied"],"next":{"action":"nothing","reason":"rejected"}`)

	l.File("hosts/app.conf", "edited\n")
	s.shows("/hosts/h1", "A check has found that the host has changed; a run of the job would apply a rejected change")
	s.shows("/hosts/h1", "&#43;released")

	s.commit(map[string]string{"volant.yml": fmt.Sprintf(job, "remediate: {grace: 1h}")})
	s.sync()
	s.shows("/api/v2/hosts/h1", `"reasons":["drift"],"next":{"action":"apply","reason":"remediate","due_at":`)
	s.expectOutput("the server will repair the drift after the grace period.", "hosts", "h1")

	s.commit(map[string]string{"volant.yml": fmt.Sprintf(job, "")})
	s.sync()
	s.shows("/api/v2/hosts/h1", `"reason":"rejected"`)
	s.commit(map[string]string{"volant.yml": fmt.Sprintf(job, "remediate: {grace: 0s}")})
	s.sync()
	s.shows("/api/v2/hosts/h1", `"summary":"The last check found no difference; `)
	if got := read(t, conf); got != "released\n" {
		t.Errorf("expected the released content, got %q", got)
	}

	// Without watch, a check that a user or a schedule requests finds the edit. It has the rejected
	// commit.
	s.commit(map[string]string{"volant.yml": "jobs:\n  site: {playbook: site.yml, inventory: hosts, remediate: {grace: 1h}}\n"})
	s.sync()
	s.call("jobs/infra/site/launch", `{"check": true}`, nil)
	s.shows("/api/v2/requests?status=finished", "so this checks the released revision")
	s.shows("/api/v2/hosts/h1", `"reasons":["checked"]`)
	l.File("hosts/app.conf", "edited again\n")
	s.call("jobs/infra/site/launch", `{"check": true}`, nil)
	s.shows("/api/v2/hosts/h1", `"reasons":["drift"],"next":{"action":"apply"`)
	s.shows("/hosts/h1", "&#43;released")
}

// TestRemediation repairs drift while a commit is pending, until the drift has returned too often.
func TestRemediation(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	for name, keys := range map[string]string{"plain": "", "rollout": "rollout: {waves: [canary, 100%]}"} {
		t.Run(name, func(t *testing.T) { testRemediation(t, keys) })
	}
}

func testRemediation(t *testing.T, keys string) {
	l := harness.NewLab(t, "process", "3")
	notified := make(chan string, 10)
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // the test compares it
		notified <- string(body)
	}))
	t.Cleanup(hook.Close)
	motd := l.File("hosts/h1.motd", "")
	root := filepath.Dir(motd)
	playbook := "- hosts: all\n  gather_facts: false\n  tasks:\n" +
		"    - {name: motd, copy: {content: managed, dest: '" + root + "/{{ inventory_hostname }}.motd'}}\n" +
		"    - {name: app, template: {src: app.j2, dest: '" + root + "/{{ inventory_hostname }}.app'}}\n"
	s := &site{t: t, git: gittest.New(t)}
	s.commit(map[string]string{
		"volant.yml": "jobs:\n  site: {playbook: site.yml, inventory: hosts, notify: ops, remediate: {grace: 0s, max_repeats: 2}, " + keys + "}\n",
		"hosts":      read(t, l.Inventory()), "site.yml": playbook,
	})
	s.serve(l, fmt.Sprintf("notify: {ops: {webhook: {url: %q}, on: [remediation]}}\n", hook.URL))
	s.shows(strings.Replace(s.rollOut("v1"), "pipelines", "requests", 1), `"status":"finished"`)

	s.commit(map[string]string{"app.j2": "v2", "site.yml": playbook + "    - command: touch " + root + "/pending\n"})
	s.sync()
	drift := func() {
		t.Helper()
		l.File("hosts/h1.motd", "edited")
		if err := s.user.Call(s.url+"/api/v2/jobs/infra/site/launch", `{"check": true}`, nil); err != nil {
			t.Fatal(err)
		}
	}
	for range 2 {
		before := strings.Count(s.user.Get(s.url+"/api/v2/requests?status=finished").Body, "Check after request")
		drift()
		testwait.Until(t, "the check after the repair", func() bool {
			return strings.Count(s.user.Get(s.url+"/api/v2/requests?status=finished").Body, "Check after request") > before
		})
		s.shows("/api/v2/hosts/h1", `"status":"pending_changes"`)
		if _, err := os.Stat(root + "/pending"); err == nil || read(t, motd) != "managed" || read(t, root+"/h1.app") != "v1" {
			t.Fatalf("expected only the drift to be repaired, got %q and %q\n%s", read(t, motd), read(t, root+"/h1.app"), s.user.Get(s.url+"/api/v2/requests").Body)
		}
	}
	drift()
	s.shows("/metrics", "volant_server_remediation_stops 1")
	testwait.Until(t, "the stop is notified", func() bool { return len(notified) > 0 })
	if body := <-notified; !strings.Contains(body, "keeps returning") || !strings.Contains(body, `"hosts":["h1"]`) || read(t, motd) != "edited" {
		t.Errorf("expected a stop on h1 that leaves the edit, got %s and %q", body, read(t, motd))
	}
}
