// Package rollouts tests rollouts with a server, a git project, Prometheus and lab hosts.
package rollouts

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/web/client"
	"volant/e2e/harness"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/promtest"
	"volant/internal/testkit/testwait"
)

func TestMain(m *testing.M) { harness.Main(m) }

var hosts = []string{"h1", "h2", "h3"}

func jobs(bake string) string {
	return `jobs:
  site:
    playbook: site.yml
    inventory: hosts
    rollout:
      waves: [canary, 100%]
      bake: ` + bake + `
      gates:
        - {name: error rate, query: probe_error_ratio, host_label: instance, max: 0.01}
      on_failure: undo
`
}

// probes makes Prometheus ask the prober about each host, as with the blackbox exporter.
const probes = `global: {scrape_interval: 1s}
scrape_configs:
  - job_name: probe
    static_configs:
`

// site is a server with the job site, whose gate has the error ratio of probes of each host.
type site struct {
	t          *testing.T
	git        *gittest.Remote
	prometheus *promtest.Server // not started
	server     *harness.Server
	url        string
	user       *harness.ServerClient
	// fetch returns what a host serves, or "error".
	fetch func(host string) string
}

// newSite starts the server. The label instance of a host has its name, unless labels has another value.
func newSite(l *harness.Lab, files, labels map[string]string, fetch func(host string) string) *site {
	t := l.T
	t.Helper()
	s := &site{t: t, git: gittest.New(t), fetch: fetch, prometheus: newPrometheus(t, labels, fetch)}
	files["hosts"] = read(t, l.Inventory())
	s.commit(files)
	s.serve(l, fmt.Sprintf("prometheus: {url: 'http://%s'}\n", s.prometheus.Address))
	return s
}

// newPrometheus prepares a Prometheus that probes each host with fetch.
func newPrometheus(t *testing.T, labels map[string]string, fetch func(host string) string) *promtest.Server {
	t.Helper()
	prober := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		const requests = 4
		failed := 0.0
		for range requests {
			if fetch(r.FormValue("host")) == "error" {
				failed++
			}
		}
		w.Header().Set("Content-Type", "text/plain; version=0.0.4")
		_, _ = fmt.Fprintln(w, "probe_error_ratio", failed/requests) // Prometheus asks again
	}))
	t.Cleanup(prober.Close)
	scrapes := probes
	for _, host := range hosts {
		scrapes += fmt.Sprintf("      - {targets: [%q], labels: {__param_host: %s, instance: '%s:8080'}}\n", prober.Listener.Addr(), host, cmp.Or(labels[host], host))
	}
	return promtest.New(t, scrapes, "")
}

// serve starts the server with more settings, and logs in.
func (s *site) serve(l *harness.Lab, settings string) {
	s.t.Helper()
	if l.SharesMachine() { // or the baseline would miss the Prometheus of a test that has ended
		if err := os.MkdirAll(filepath.Join(s.git.Dir, "group_vars"), 0o700); err != nil {
			s.t.Fatal(err)
		}
		s.commit(map[string]string{"group_vars/lab.yml": "patch_ignore_failed: ['*']\n"})
	}
	config := l.File("server/server.yml", fmt.Sprintf("listen: 127.0.0.1:0\nprojects: {infra: {git: %q, poll: 10s}}\n", s.git.Dir)+settings)
	cmd := harness.ServerCommand(filepath.Dir(config))
	cmd.Env = harness.ServerEnviron(s.t.TempDir())
	s.server = harness.StartServer(s.t, cmd)
	s.url, s.user = s.server.URL, harness.ServerLogin(s.t, &http.Client{}, s.server.URL+s.server.FirstLink(), "ana")
}

// shows waits until the response to a path contains text.
func (s *site) shows(path, text string) {
	s.t.Helper()
	var body string
	found := testwait.Poll(testwait.Timeout, func() bool {
		body = s.user.Get(s.url + path).Body
		return strings.Contains(body, text)
	})
	if !found {
		s.t.Fatalf("expected %s in %s, got %s\n%s", text, path, body, s.user.Get(s.url+"/api/v2/requests").Body)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func (s *site) commit(files map[string]string) {
	s.t.Helper()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(s.git.Dir, name), []byte(text), 0o600); err != nil {
			s.t.Fatal(err)
		}
	}
	s.git.Git("add", ".")
	s.git.Git("commit", "-q", "-m", "a change")
}

// sync makes the server fetch the last commit. Frequent polls would start thousands of programs.
func (s *site) sync() {
	s.t.Helper()
	s.call("projects/infra/sync", "{}", nil)
	s.shows("/api/v2/projects", s.git.Git("rev-parse", "HEAD"))
}

// rollOut commits the template app.j2 and starts the job. It returns the path of the rollout in the API.
func (s *site) rollOut(template string) string {
	s.t.Helper()
	s.commit(map[string]string{"app.j2": template})
	s.sync()
	var request struct{ ID int64 }
	if err := s.user.Call(s.url+"/api/v2/jobs/infra/site/launch", "{}", &request); err != nil {
		s.t.Fatal(err)
	}
	return fmt.Sprint("/api/v2/pipelines/", request.ID)
}

// await waits until a rollout stops, which must be in the state want. It returns the rollout and its JSON.
func (s *site) await(path string, want model.PipelineState) (p client.Pipeline, body string) {
	s.t.Helper()
	testwait.Poll(3*time.Minute, func() bool {
		r := s.user.Get(s.url + path + "?charts=true")
		p, body = (client.Pipeline{}), r.Body
		if r.Err() != nil { // it has not started
			body = s.user.Get(s.url + strings.Replace(path, "pipelines", "requests", 1)).Body
			return false
		}
		return json.Unmarshal([]byte(body), &p) != nil || p.Status != model.PipelineRunning && p.Status != model.PipelineUndoing
	})
	if p.Status != want {
		s.t.Fatalf("expected the rollout to be %s, got %s", want, body)
	}
	return p, body
}

// expectServed checks what the canary serves, and what the other hosts do.
func (s *site) expectServed(p client.Pipeline, canary, others string) {
	s.t.Helper()
	if len(p.Stages[0].Hosts) != 1 {
		s.t.Fatalf("expected one canary, got %q", p.Stages[0].Hosts)
	}
	for _, host := range hosts {
		want := others
		if host == p.Stages[0].Hosts[0] {
			want = canary
		}
		testwait.Until(s.t, fmt.Sprintf("%s serves %q", host, want), func() bool { return s.fetch(host) == want })
	}
}

// expectUndone rolls out a bad template, which must get no further than the canary.
func (s *site) expectUndone(template, before string) client.Pipeline {
	s.t.Helper()
	p, body := s.await(s.rollOut(template), model.PipelineUndone)
	canary := p.Stages[0]
	if run := s.user.Get(s.url + "/api/v2/runs/" + canary.Attempts[0].Run).Body; !strings.Contains(run, `"status":"changed"`) {
		s.t.Errorf("expected the playbook to succeed on the canary, got %s", run)
	}
	if len(canary.Gates) == 0 || canary.Gates[0].Verdict != "failed" || !strings.Contains(body, `"query":"probe_error_ratio"`) ||
		!strings.Contains(body, fmt.Sprintf(`{"host":%q,"value":`, canary.Hosts[0])) || !strings.Contains(body, `"chart":[`) {
		s.t.Errorf("expected a failed gate with its query, values and chart, got %s", body)
	}
	if len(p.Stages[1].Attempts) != 0 {
		s.t.Errorf("expected the second wave not to start, got %s", body)
	}
	if page := s.user.Get(fmt.Sprint(s.url, "/pipelines/", p.ID)).Body; !strings.Contains(page, "above the maximum of 0.01") {
		s.t.Errorf("expected the page to show the failed gate:\n%s", page)
	}
	s.expectServed(p, before, before)
	return p
}

// expectPause rolls out a good template while Prometheus is stopped, then starts it and resumes.
func (s *site) expectPause(template, before, after string) {
	s.t.Helper()
	path := s.rollOut(template)
	p, body := s.await(path, model.PipelinePaused)
	if gates := p.Stages[0].Gates; len(gates) == 0 || gates[0].Verdict != "inconclusive" {
		s.t.Errorf("expected an inconclusive gate, got %s", body)
	}
	s.expectServed(p, after, before)
	s.startPrometheus()
	if err := s.user.Call(s.url+path+"/resume", "{}", nil); err != nil {
		s.t.Fatal(err)
	}
	if p, body = s.await(path, model.PipelineSucceeded); len(p.Stages[0].Attempts) != 1 {
		s.t.Errorf("expected the canary to run once, got %s", body)
	}
	s.expectServed(p, after, after)
}

// startPrometheus waits for a scrape of each host.
func (s *site) startPrometheus() {
	s.t.Helper()
	s.prometheus.Start()
	testwait.Until(s.t, "Prometheus has probed every host", func() bool {
		return strings.Count(s.user.Get("http://"+s.prometheus.Address+"/api/v1/targets").Body, `"health":"up"`) == len(hosts)
	})
}
