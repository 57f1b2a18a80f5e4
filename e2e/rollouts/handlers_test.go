package rollouts

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/e2e/harness"
	"volant/internal/testkit/gittest"
)

// service serves the version that its configuration had when it started. It ends when another
// instance replaces its port file, or when that is removed.
const service = `import http.server, os, sys, time

os.chdir(sys.argv[1])
version = open("version", "rb").read()

class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(version)

server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
server.timeout, port = 0.2, str(server.server_port)
with open("port.new", "w") as f:
    f.write(port)
os.rename("port.new", "port")
if os.fork() == 0:
    os.setsid()
    for fd in range(3):
        os.dup2(os.open(os.devnull, os.O_RDWR), fd)
    while open("port").read() == port:
        server.handle_request()
else:
    time.sleep(0.5)  # so that the agent always notices the daemon
`

const servicePlaybook = `- hosts: all
  gather_facts: false
  tasks:
    - {name: Configure, template: {src: app.j2, dest: "ROOT/{{ inventory_hostname }}/version"}, notify: Restart}
    - {name: Migrate, command: test ! -e ROOT/broken}
  handlers:
    - {name: Restart, command: "python3 ROOT/service.py ROOT/{{ inventory_hostname }}"}
`

const serviceJobs = `jobs:
  site:
    playbook: site.yml
    inventory: hosts
    rollout:
      waves: [canary, 100%]
      bake: 1s
      gates:
        - {name: error rate, query: probe_error_ratio, host_label: instance, max: 0.01}
`

func TestGatesWaitForDueHandlers(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	l := harness.NewLab(t, "process", "3")
	root, script := filepath.Join(l.Home, "hosts"), l.File("hosts/service.py", service)
	for _, host := range hosts {
		l.File("hosts/"+host+"/version", "v1")
		out, code := l.Run(time.Minute, "/usr/bin/env", "python3", script, filepath.Join(root, host))
		l.Want(out, code, 0)
	}
	files := map[string]string{"volant.yml": serviceJobs, "site.yml": strings.ReplaceAll(servicePlaybook, "ROOT", root)}
	s := newSite(l, files, nil, func(host string) string {
		port, err := os.ReadFile(filepath.Join(root, host, "port"))
		if err != nil {
			return "error"
		}
		resp, err := http.Get("http://127.0.0.1:" + string(port))
		if err != nil {
			return "error"
		}
		defer resp.Body.Close()             //nolint:errcheck // only read
		version, _ := io.ReadAll(resp.Body) // a partial answer is no version
		return string(version)
	})
	s.startPrometheus()
	// halt rolls out a version whose migration fails, and then repairs the migration.
	halt := func(version, before string) (path string) {
		t.Helper()
		broken := l.File("hosts/broken", "")
		path = s.rollOut(version)
		p, body := s.await(path, model.PipelineHalted)
		if len(p.Stages[0].Gates) > 0 || !strings.Contains(body, "Handlers are still due on "+p.Stages[0].Hosts[0]) {
			t.Errorf("expected due handlers and no evaluated gate, got %s", body)
		}
		s.expectServed(p, before, before)
		if err := os.Remove(broken); err != nil {
			t.Fatal(err)
		}
		return path
	}
	act := func(path string) {
		t.Helper()
		if err := s.user.Call(s.url+path, "{}", nil); err != nil {
			t.Fatal(err)
		}
	}

	path := halt("v2", "v1")
	act(path + "/resume")
	p, _ := s.await(path, model.PipelineSucceeded)
	s.expectServed(p, "v2", "v2")

	// max_failures does not tolerate the canary, and the plan of the next rollout has its restart.
	s.commit(map[string]string{"volant.yml": serviceJobs + "      max_failures: 1\n"})
	path = halt("{{ 'v3' }}", "v2")
	act(path + "/cancel")
	s.await(path, model.PipelineCanceled)
	p, _ = s.await(s.rollOut("v3"), model.PipelineSucceeded)
	s.expectServed(p, "v3", "v3")

	// An undo that leaves the service on the bad configuration says so.
	undoing := map[string]string{
		"volant.yml": serviceJobs + "      on_failure: undo\n      undo_handlers: true\n",
		"site.yml":   strings.Replace(files["site.yml"], "    - {name: Migrate", "    # - {name: Migrate", 1),
	}
	s.commit(undoing)
	p, _ = s.await(s.rollOut("error"), model.PipelineUndone)
	s.expectServed(p, "v3", "v3")
	s.shows("/api/v2/holds", `"held_by":"a rollout"`)
	s.commit(map[string]string{"volant.yml": serviceJobs + "      on_failure: undo\n"})
	p, _ = s.await(s.rollOut("{{ 'error' }}"), model.PipelinePartlyUndone)
	if !strings.Contains(p.Message, `The handler "Restart" was not repeated on `+p.Stages[0].Hosts[0]) {
		t.Errorf("expected the handler that was not repeated, got %q", p.Message)
	}
	s.expectServed(p, "error", "v3")
}

func TestPlainJobKeepsADueHandler(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	l := harness.NewLab(t, "process", "1")
	broken := l.File("hosts/broken", "")
	root := filepath.Dir(broken)
	const playbook = `- hosts: all
  gather_facts: false
  tasks:
    - {name: Configure, template: {src: app.j2, dest: ROOT/conf}, notify: Reload}
  handlers:
    - {name: Reload, shell: test ! -e ROOT/broken && cp ROOT/conf ROOT/loaded}
`
	s := &site{t: t, git: gittest.New(t)}
	s.commit(map[string]string{
		"volant.yml": "jobs:\n  site: {playbook: site.yml, inventory: hosts}\n",
		"hosts":      read(t, l.Inventory()),
		"site.yml":   strings.ReplaceAll(playbook, "ROOT", root),
	})
	s.serve(l, "")
	s.rollOut("v1")
	s.shows("/api/v2/hosts/h1", `"task":"Reload"`)
	if err := os.Remove(broken); err != nil {
		t.Fatal(err)
	}

	launch := func(check, reason string) {
		t.Helper()
		if err := s.user.Call(s.url+"/api/v2/jobs/infra/site/launch", `{"check": `+check+`, "reason": "`+reason+`"}`, nil); err != nil {
			t.Fatal(err)
		}
	}
	launch("true", "Look")
	s.shows("/api/v2/hosts/h1", "These handlers are due until a user runs the job: Reload")
	launch("false", "Again")
	s.shows("/api/v2/hosts/h1", `"status":"in_sync"`)
	if got := read(t, filepath.Join(root, "loaded")); got != "v1" {
		t.Errorf("expected the next run to run the due handler, got %q", got)
	}
}
