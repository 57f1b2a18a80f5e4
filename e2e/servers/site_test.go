// Package servers_test runs several real servers on a real PostgreSQL, with real agents behind
// SSH, and kills, freezes and cuts them off.
package servers_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"volant/controller/server/store"
	"volant/controller/server/store/storetest"
	"volant/internal/testwait"
)

// site is a database, its servers, a project and hosts.
type site struct {
	program      string // that servers are started with; "": this build
	t            *testing.T
	pg           *storetest.Postgres
	url          string
	db           *store.DB
	project, lab string
	nodes        []*node
	client       *http.Client // of an administrator
}

// steps is how many tasks steps.yml has. Each writes "REQUEST STEP" to the log of its host, and
// then takes a while, or waits as long as the file hold-REQUEST-STEP is there.
const steps = 3

func program(name string) string { return filepath.Join(os.Getenv("VOLANT_BIN"), name) }

// newSite has no server yet. jobs is the text below "jobs:" in volant.yml.
func newSite(t *testing.T, hosts int, jobs string) *site {
	t.Helper()
	if os.Getenv("VOLANT_BIN") == "" {
		t.Skip("VOLANT_BIN names no directory with volant")
	}
	s := &site{t: t, pg: storetest.Start(t), project: t.TempDir(), lab: t.TempDir()}
	s.url = s.pg.Database(t)
	s.db = storetest.Connect(t, s.url)
	s.command("volant-lab", "process", "up", "--hosts", fmt.Sprint(hosts), "--dir", s.lab)
	t.Cleanup(func() { s.command("volant-lab", "down", "--dir", s.lab) })
	play := "- hosts: all\n  gather_facts: false\n  vars: {q: \"{{ lookup('env', 'VOLANT_REQUEST') }}\"}\n  tasks:\n"
	for i := 1; i <= steps; i++ {
		play += fmt.Sprintf("  - shell: cd {{ playbook_dir }}; echo {{ q }} %d >> {{ inventory_hostname }}.log; sleep {{ pause | default(0) }}; while test -e hold-{{ q }}-%[1]d; do sleep 0.1; done\n", i)
	}
	s.write(s.project, "steps.yml", play)
	s.write(s.project, "hosts", s.read(s.lab, "inventory.ini"))
	s.write(s.project, "ansible.cfg", "[defaults]\ninterpreter_python = /usr/bin/python3\n")
	s.setJobs(jobs)
	return s
}

func (s *site) setJobs(jobs string) {
	s.write(s.project, "volant.new", "defaults: {inventory: hosts, playbook: steps.yml}\njobs:\n"+jobs)
	s.must(os.Rename(filepath.Join(s.project, "volant.new"), filepath.Join(s.project, "volant.yml")))
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) write(dir, name, text string) {
	s.t.Helper()
	s.must(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
}

// read returns "" for a file that is not there.
func (s *site) read(dir, name string) string {
	b, _ := os.ReadFile(filepath.Join(dir, name))
	return string(b)
}

func (s *site) command(name string, args ...string) string {
	s.t.Helper()
	out, err := exec.Command(program(name), args...).CombinedOutput()
	if err != nil {
		s.t.Fatalf("%s %s: %s\n%s", name, args, err, out)
	}
	return string(out)
}

// login makes the first administrator. Cookies ignore ports, so the login counts on all servers.
func (s *site) login(n *node) {
	const password = "three blue kettles"
	jar, err := cookiejar.New(nil)
	s.must(err)
	s.client = &http.Client{Jar: jar, Timeout: time.Minute}
	link := regexp.MustCompile(`(?m)^http://\S+`).FindString(s.read(n.logs, "log"))
	r, err := s.client.PostForm(link, url.Values{"name": {"ana"}, "password": {password}, "again": {password}})
	s.must(err)
	s.must(r.Body.Close())
}

// call uses the API of a server. A body makes it a POST; answer may be nil.
func (n *node) call(path, body string, answer any) error {
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	req, err := http.NewRequest(method, "http://"+n.address+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	r, err := n.client.Do(req)
	if err != nil {
		return err
	}
	defer r.Body.Close() //nolint:errcheck // only read
	text, err := io.ReadAll(r.Body)
	if r.StatusCode >= 300 {
		return fmt.Errorf("%s: %s: %.500s", path, r.Status, text)
	}
	if err != nil || answer == nil {
		return err
	}
	return json.Unmarshal(text, answer)
}

func (n *node) tryAsk(job, body string) (int64, error) {
	var answer struct{ Request int64 }
	err := n.call("/api/v1/jobs/infra/"+job+"/runs", body, &answer)
	return answer.Request, err
}

func (n *node) ask(job string) int64 {
	n.t.Helper()
	id, err := n.tryAsk(job, "{}")
	n.must(err)
	return id
}

// request is a row of the queue, with the state of its run.
type request struct {
	id, retry, attempt, stop, begun        int64
	job, state, server, text, run, outcome string
}

func (s *site) requests(where string, args ...any) (out []request) {
	s.t.Helper()
	rows, err := s.db.Read().Query(`SELECT q.id, q.retry, q.attempt, q.stop, q.begun, q.job, q.state, q.server, q.error, q.run, coalesce(r.state, '')
		FROM requests q LEFT JOIN runs r ON r.id = q.run WHERE `+where+` ORDER BY q.id`, args...)
	s.must(err)
	defer rows.Close() //nolint:errcheck // the error is that of Err
	for rows.Next() {
		var q request
		s.must(rows.Scan(&q.id, &q.retry, &q.attempt, &q.stop, &q.begun, &q.job, &q.state, &q.server, &q.text, &q.run, &q.outcome))
		out = append(out, q)
	}
	s.must(rows.Err())
	return out
}

func (s *site) request(id int64) request { return s.requests("q.id = $1", id)[0] }

// ends waits for the end of a request, and expects an outcome.
func (s *site) ends(id int64, outcome string) (q request) {
	s.t.Helper()
	testwait.Until(s.t, fmt.Sprint("the end of request ", id), func() bool {
		q = s.request(id)
		return q.state != "waiting" && q.state != "running" && q.outcome != "running"
	})
	if q.outcome != outcome {
		s.t.Fatalf("want %q, got %+v", outcome, q)
	}
	return q
}

// askHeld starts a run on h1 that stays in its first task until release is called.
func (n *node) askHeld(job string) (id int64, release func()) {
	n.t.Helper()
	n.must(n.db.Read().QueryRow("SELECT coalesce(max(id), 0) + 1 FROM requests").Scan(&id))
	hold := fmt.Sprintf("hold-%d-1", id)
	n.write(n.project, hold, "")
	n.ask(job)
	testwait.Until(n.t, "the run to be in its first task", func() bool { return n.done("h1", id) == "1" && n.request(id).run != "" })
	return id, func() { n.must(os.Remove(filepath.Join(n.project, hold))) }
}

// done are the steps that a request has begun on a host, such as "123".
func (s *site) done(host string, id int64) (out string) {
	for line := range strings.Lines(s.read(s.project, host+".log")) {
		if step, ok := strings.CutPrefix(line, fmt.Sprint(id, " ")); ok {
			out += strings.TrimSpace(step)
		}
	}
	return out
}

func (s *site) resumeDatabase() {
	s.pg.Resume(s.t)
	s.db = storetest.Connect(s.t, s.url)
}
