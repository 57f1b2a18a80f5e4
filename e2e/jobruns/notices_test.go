package jobruns_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/server/setup/settings"
)

// TestWebhookReportsFailures: a webhook is notified when a job fails and when it recovers, but not when it is
// canceled. A timeout counts as a failure.
func TestWebhookReportsFailures(t *testing.T) {
	got := make(chan string, 10)
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // the test says what came
		got <- string(body)
	}))
	defer hook.Close()
	f := bareFixture(t)
	there := filepath.Join(t.TempDir(), "there")
	for name, text := range map[string]string{
		"hosts":      "localhost ansible_connection=local\n",
		"site.yml":   "- hosts: localhost\n  gather_facts: false\n  tasks:\n    - {name: Look, command: 'ls " + there + "'}\n    - {name: Take a while, command: 'sleep {{ long }}'}\n",
		"volant.yml": "defaults: {inventory: hosts, notify: ops, playbook: site.yml, vars: {long: 0}}\njobs:\n  site: {}\n  slow: {vars: {long: 60}}\n  endless: {vars: {long: 60}, timeout: 1s}\n",
	} {
		if err := os.WriteFile(filepath.Join(f.project, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	f.with = func(s *settings.Settings) {
		s.Notify = map[string]settings.Notify{"ops": {Webhook: &settings.Webhook{URL: hook.URL, Template: "{{.Title}}: {{.Text}}"}}}
	}
	f.start()
	defer func() { f.stop() }()
	run := func(job string) string {
		at, _ := f.post("ana", "/jobs/infra/"+job, url.Values{"what": {"run"}, "reason": {time.Now().String()}}) // no double click
		return at
	}
	wait := func(want string) {
		t.Helper()
		select {
		case text := <-got:
			if !strings.Contains(text, want) {
				t.Errorf("told %q, want %q", text, want)
			}
		case <-time.After(time.Minute):
			t.Fatalf("nobody is told %q", want)
		}
	}
	run("site")
	wait("infra/site failed: Look on localhost: ")
	if err := os.WriteFile(there, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	run("site")
	wait("infra/site has recovered")
	at := run("slow")
	f.during(at, "Take a while")
	f.post("ana", at+"/cancel", nil)
	f.until(at, ">Canceled<")
	at = run("endless")
	wait("infra/endless failed: The server ended it: it exceeded the timeout of 1s.")
	if _, page := f.get("ana", at); strings.Contains(page, "User interrupted") || !strings.Contains(page, "exceeded the timeout of its job") {
		t.Errorf("expected the page to name the timeout and no user:\n%s", page)
	}
	if _, page := f.get("ana", "/notices"); strings.Count(page, "to ops by webhook") != 3 || !strings.Contains(page, "infra/site has recovered") {
		t.Errorf("the page:\n%s", page)
	}
}
