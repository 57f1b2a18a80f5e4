package rollouts

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/server/projects/gittest"
	"volant/e2e/harness"
	"volant/internal/testwait"
)

// TestRemediation repairs drift while a commit is pending, until the drift has returned too often.
func TestRemediation(t *testing.T) {
	harness.ReleaseTier(t)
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
	config := l.File("server/server.yml", fmt.Sprintf(
		"listen: 127.0.0.1:0\nprojects: {infra: {git: %q, poll: 1s}}\nnotify: {ops: {webhook: {url: %q}, on: [remediation]}}\n", s.git.Dir, hook.URL))
	cmd := harness.ServerCommand(filepath.Dir(config))
	cmd.Env = harness.ServerEnviron(t.TempDir())
	server := harness.StartServer(t, cmd)
	s.url, s.user = server.URL, harness.ServerLogin(t, &http.Client{}, server.URL+server.FirstLink(), "ana")
	shows := func(path, text string) {
		t.Helper()
		var body string
		if testwait.Poll(time.Minute, func() bool { body = s.user.Get(s.url + path).Body; return strings.Contains(body, text) }); !strings.Contains(body, text) {
			t.Fatalf("expected %s in %s, got %s\n%s", text, path, body, s.user.Get(s.url+"/api/v2/requests").Body)
		}
	}
	shows(strings.Replace(s.rollOut("v1"), "pipelines", "requests", 1), `"status":"finished"`)

	s.commit(map[string]string{"app.j2": "v2", "site.yml": playbook + "    - command: touch " + root + "/pending\n"})
	shows("/api/v2/projects", s.git.Git("rev-parse", "HEAD"))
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
		testwait.Poll(time.Minute, func() bool {
			return strings.Count(s.user.Get(s.url+"/api/v2/requests?status=finished").Body, "Check after request") > before
		})
		shows("/api/v1/hosts/h1", `"state":"intended"`)
		if _, err := os.Stat(root + "/pending"); err == nil || read(t, motd) != "managed" || read(t, root+"/h1.app") != "v1" {
			t.Fatalf("expected only the drift to be repaired, got %q and %q\n%s", read(t, motd), read(t, root+"/h1.app"), s.user.Get(s.url+"/api/v2/requests").Body)
		}
	}
	drift()
	shows("/metrics", "volant_server_remediation_stops 1")
	testwait.Until(t, "the stop is notified", func() bool { return len(notified) > 0 })
	if body := <-notified; !strings.Contains(body, "keeps returning") || !strings.Contains(body, `"hosts":["h1"]`) || read(t, motd) != "edited" {
		t.Errorf("expected a stop on h1 that leaves the edit, got %s and %q", body, read(t, motd))
	}
}
