// Package multiserver tests several servers that share a PostgreSQL database, with real agents
// behind SSH. It kills, freezes and disconnects the servers.
package multiserver

import (
	"database/sql"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
)

// Site is a database, its servers, a project and hosts.
type Site struct {
	program      string // that servers are started with; "": this build
	settings     string // more lines of server.yml, which continue the list of projects
	direct       bool   // servers reach PostgreSQL without a proxy, and cannot be cut off
	t            *testing.T
	pg           *storetest.Postgres // nil: one server on SQLite
	url          string
	db           *sql.DB // not the store, which would migrate the database of a released server
	project, lab string
	work         string // where hosts write; not the project, which would change under queued requests
	Nodes        []*Node
	client       *harness.ServerClient // of an administrator
}

// steps is how many tasks steps.yml has. Each writes "REQUEST STEP" to the log of its host, and
// then takes a while unless the file hurry is there. It waits as long as hold-REQUEST-STEP is there.
const steps = 3

// program is the path of a program of this build. An absolute path stays as it is.
func program(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(os.Getenv("VOLANT_BIN"), name)
}

// NewSite has PostgreSQL, but no server yet. jobs is the text below "jobs:" in volant.yml.
func NewSite(t *testing.T, hosts int, jobs string) *Site {
	t.Helper()
	s := newSQLiteSite(t, hosts, jobs)
	s.pg = storetest.Start(t)
	s.url = s.pg.Database(t)
	s.connect("pgx", s.url)
	return s
}

func newSQLiteSite(t *testing.T, hosts int, jobs string) *Site {
	t.Helper()
	if os.Getenv("VOLANT_BIN") == "" {
		t.Skip("VOLANT_BIN names no directory with volant")
	}
	s := &Site{t: t, project: t.TempDir(), lab: t.TempDir(), work: t.TempDir()}
	s.command("volant-lab", "process", "up", "--hosts", fmt.Sprint(hosts), "--dir", s.lab)
	t.Cleanup(func() { s.command("volant-lab", "down", "--dir", s.lab) })
	var play strings.Builder
	play.WriteString("- hosts: all\n  gather_facts: false\n  vars: {q: \"{{ lookup('env', 'VOLANT_REQUEST') }}\"}\n  tasks:\n")
	for i := 1; i <= steps; i++ {
		fmt.Fprintf(&play, "  - shell: cd %[2]s; echo {{ q }} %[1]d >> {{ inventory_hostname }}.log; test -e hurry || sleep {{ pause | default(0) }}; while test -e hold-{{ q }}-%[1]d; do sleep 0.1; done\n", i, s.work)
	}
	s.write(s.project, "steps.yml", play.String())
	s.write(s.project, "hosts", s.read(s.lab, "inventory.ini"))
	s.write(s.project, "ansible.cfg", "[defaults]\ninterpreter_python = /usr/bin/python3\n")
	s.setJobs(jobs)
	return s
}

func (s *Site) connect(driver, name string) {
	db, err := sql.Open(driver, name)
	s.must(err)
	s.db = db
	s.t.Cleanup(func() { s.must(db.Close()) })
}

func (s *Site) setJobs(jobs string) {
	s.write(s.project, "volant.new", "defaults: {inventory: hosts, playbook: steps.yml}\njobs:\n"+jobs)
	s.must(os.Rename(filepath.Join(s.project, "volant.new"), filepath.Join(s.project, "volant.yml")))
}

func (s *Site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *Site) write(dir, name, text string) {
	s.t.Helper()
	s.must(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
}

// read returns "" for a file that is not there.
func (s *Site) read(dir, name string) string {
	b, _ := os.ReadFile(filepath.Join(dir, name))
	return string(b)
}

func (s *Site) command(name string, args ...string) string {
	s.t.Helper()
	out, err := exec.Command(program(name), args...).CombinedOutput()
	if err != nil {
		s.t.Fatalf("%s %s: %s\n%s", name, args, err, out)
	}
	return string(out)
}

// login creates a user by the path of a link. The login is valid on all servers.
func (n *Node) login(name, link string) *harness.ServerClient {
	return harness.ServerLogin(n.t, &http.Client{Timeout: time.Minute}, "http://"+n.address+link, name)
}

// call uses the API of a server. A body makes it a POST; answer may be nil.
func (n *Node) call(path, body string, answer any) error {
	return n.client.Call("http://"+n.address+path, body, answer)
}

// tryAsk requests a job of the project infra, or PROJECT/JOB.
func (n *Node) tryAsk(job, body string) (int64, error) {
	if !strings.Contains(job, "/") {
		job = "infra/" + job
	}
	var answer struct{ ID int64 }
	err := n.call("/api/v2/jobs/"+job+"/launch", body, &answer)
	return answer.ID, err
}

// Ask requests a job and returns the number of the request.
func (n *Node) Ask(job string) int64 {
	n.t.Helper()
	id, err := n.tryAsk(job, "{}")
	n.must(err)
	return id
}

// Request is a row of the queue, with the state of its run.
type Request struct {
	id, Retry, attempt, stop, begun        int64
	job, state, Server, text, run, outcome string
}

func (s *Site) requests(where string, args ...any) (out []Request) {
	s.t.Helper()
	rows, err := s.db.Query(`SELECT q.id, q.retry, q.attempt, q.stop, q.begun, q.job, q.state, q.server, q.error, q.run, coalesce(r.state, '')
		FROM requests q LEFT JOIN runs r ON r.id = q.run WHERE `+where+` ORDER BY q.id`, args...)
	s.must(err)
	defer rows.Close() //nolint:errcheck // the error is that of Err
	for rows.Next() {
		var q Request
		s.must(rows.Scan(&q.id, &q.Retry, &q.attempt, &q.stop, &q.begun, &q.job, &q.state, &q.Server, &q.text, &q.run, &q.outcome))
		out = append(out, q)
	}
	s.must(rows.Err())
	return out
}

// Request reads a request from the database.
func (s *Site) Request(id int64) Request { return s.requests("q.id = $1", id)[0] }

// Ends waits for the end of a request, and expects an outcome.
func (s *Site) Ends(id int64, outcome string) (q Request) {
	s.t.Helper()
	testwait.Until(s.t, fmt.Sprint("the end of request ", id), func() bool {
		q = s.Request(id)
		return q.state != "waiting" && q.state != "running" && q.outcome != "running"
	})
	if q.outcome != outcome {
		s.t.Fatalf("want %q, got %+v", outcome, q)
	}
	return q
}

// AskHeld starts a run on h1 that stays in its first task until release is called.
func (n *Node) AskHeld(job string) (id int64, release func()) {
	n.t.Helper()
	n.must(n.db.QueryRow("SELECT coalesce(max(id), 0) + 1 FROM requests").Scan(&id))
	hold := fmt.Sprintf("hold-%d-1", id)
	n.write(n.work, hold, "")
	n.Ask(job)
	testwait.Until(n.t, "the run to be in its first task", func() bool { return n.Done("h1", id) == "1" && n.Request(id).run != "" })
	return id, func() { n.must(os.Remove(filepath.Join(n.work, hold))) }
}

// Done returns the steps that a request has started on a host, such as "123".
func (s *Site) Done(host string, id int64) (out string) {
	for line := range strings.Lines(s.read(s.work, host+".log")) {
		if step, ok := strings.CutPrefix(line, fmt.Sprint(id, " ")); ok {
			out += strings.TrimSpace(step)
		}
	}
	return out
}

func (s *Site) resumeDatabase() {
	s.pg.Resume(s.t)
	s.connect("pgx", s.url)
}
