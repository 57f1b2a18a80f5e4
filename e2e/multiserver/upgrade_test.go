package multiserver

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

var older = flag.String("servers.older", "", "the released volant that TestUpgrade uses; default: it builds each release that has a server")

// TestUpgrade checks this build against the released program on the same data.
func TestUpgrade(t *testing.T) {
	slow(t)
	if *older != "" {
		upgradeFrom(t, *older)
		return
	}
	for _, release := range harness.Releases[1:] { // the first has no server
		t.Run(release.Version, func(t *testing.T) { upgradeFrom(t, filepath.Join(harness.BuildRelease(t, release.Commit), "volant")) })
	}
}

func upgradeFrom(t *testing.T, released string) {
	type scenario struct {
		site func(*testing.T, int, string) *Site
		run  func(*upgrade)
	}
	scenarios := map[string]scenario{
		"and back on SQLite":     {newSQLiteSite, (*upgrade).andBack},
		"and back on PostgreSQL": {NewSite, (*upgrade).andBack},
		"from a backup":          {newSQLiteSite, (*upgrade).fromBackup},
		"rolling/requests":       {NewSite, (*upgrade).shareRequests},
		"rolling/takeover":       {NewSite, (*upgrade).takeOver},
		"rolling/pushes":         {NewSite, (*upgrade).sharePushes},
		"rolling/schedules":      {NewSite, (*upgrade).shareSchedules},
		"rolling/metrics token":  {NewSite, (*upgrade).refuseMetricsToken},
	}
	if converges(released) {
		scenarios["rolling/convergence"] = scenario{NewSite, (*upgrade).shareConvergence}
		scenarios["rolling/rollback"] = scenario{NewSite, (*upgrade).shareRollback}
		scenarios["rolling/follow in git"] = scenario{NewSite, (*upgrade).followInGit}
		scenarios["rolling/follow in a directory"] = scenario{NewSite, (*upgrade).followInDirectory}
	}
	for name, test := range scenarios {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			u := newUpgrade(test.site(t, 1, upgradeJobs), released)
			test.run(u)
			u.checkHostLog()
		})
	}
}

// The directory project infra and the git project shop both have these jobs.
const upgradeJobs = `  site: {retry: true, parallel: true, prompts: {note: {default: none}}}
  guarded: {retry: true, parallel: true, prompts: {note: {default: none}}, approve: leads}
  pushed: {parallel: true, push: main}
`

var upgradeProjects = []string{"infra", "shop"}

// upgrade is a site whose first server has the released program.
type upgrade struct {
	*Site
	released, repository string
	first                *Node
	ben                  *harness.ServerClient // approves
	commits              int
	expected             map[int64]string // the steps that each request has done on the host
}

func newUpgrade(s *Site, released string) *upgrade {
	u := &upgrade{Site: s, released: released, repository: s.t.TempDir(), expected: map[int64]string{}}
	record := "  - copy: {content: '{{ note | default(commit) }}', dest: '" + s.work + "/value-{{ q }}'}\n"
	s.write(s.project, "steps.yml", s.read(s.project, "steps.yml")+record)
	s.must(os.CopyFS(u.repository, os.DirFS(s.project)))
	u.git("init", "--quiet", "--initial-branch", "main")
	u.commit()
	s.write(s.work, "hook", "secret")
	s.write(s.work, "token", "first")
	s.settings = fmt.Sprintf("  shop: {git: %q, branch: main, webhook: hook}\ngroups: {leads: [ben]}\n", u.repository)
	s.settings += fmt.Sprintf("secrets: {hook: {file: %s/hook, projects: [shop]}, token: {file: %[1]s/token, projects: [infra, shop]}}\n", s.work)
	u.first = u.join(released)
	invitation := u.first.post(s.client, "/access/invitations", url.Values{"name": {"ben"}, "role": {"operator"}})
	u.ben = u.first.login("ben", harness.ServerInvitation(invitation))
	return u
}

func (u *upgrade) git(args ...string) {
	cmd := exec.CommandContext(u.t.Context(), "git", slices.Concat([]string{"-C", u.repository, "-c", "user.name=Ana", "-c", "user.email=ana@example.com"}, args)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		u.t.Fatalf("git %s: %v\n%s", args, err, out)
	}
}

// commit returns the value that the job pushed writes in the new commit.
func (u *upgrade) commit() string {
	u.commits++
	value := fmt.Sprint("commit", u.commits)
	u.write(u.repository, "volant.yml", strings.Replace(u.read(u.project, "volant.yml"), "push: main", "push: main, description: "+value+", vars: {commit: "+value+"}", 1))
	u.git("add", ".")
	u.git("commit", "--quiet", "--message", value)
	return value
}

// join adds a server with a program.
func (u *upgrade) join(program string) *Node {
	u.program = program
	n := u.Add()
	u.awaitCommit(n)
	return n
}

func (u *upgrade) awaitCommit(n *Node) {
	testwait.Until(u.t, "the server to have the last commit", func() bool {
		var jobs json.RawMessage
		u.must(n.call("/api/v1/jobs", "", &jobs))
		return strings.Contains(string(jobs), fmt.Sprintf(`"commit%d"`, u.commits))
	})
}

// restart stops a server as a package upgrade does, and starts another program. Its runs go on.
func (u *upgrade) restart(n *Node, program string) {
	n.findRuns()
	u.must(n.Server.Process.Signal(syscall.SIGTERM))
	_ = n.Server.Wait() // its exit status does not matter
	u.program = program
	n.Start()
	u.awaitCommit(n)
}

// post sends a form, or loads the page if there is none, and returns the page that follows.
func (n *Node) post(user *harness.ServerClient, path string, form url.Values) string {
	n.t.Helper()
	method := http.MethodPost
	if form == nil {
		method = http.MethodGet
	}
	header := http.Header{"Content-Type": {"application/x-www-form-urlencoded"}, "X-Gitlab-Token": {"secret"}} // the token is for the webhook
	r := user.Send(method, "http://"+n.address+path, header, form.Encode())
	n.must(r.Err())
	return r.Body
}

func (u *upgrade) pause(n *Node, hold string) {
	n.post(u.client, "/pause", url.Values{"hold": {hold}, "reason": {"an upgrade"}})
}

// submit requests a job with a prompt value that succeeds checks.
func (u *upgrade) submit(n *Node, job string) int64 {
	u.t.Helper()
	id, err := n.tryAsk(job, `{"limit": "h1", "answers": {"note": "answered"}}`)
	u.must(err)
	return id
}

// approve submits the form on the request's page.
func (u *upgrade) approve(n *Node, id int64) {
	u.t.Helper()
	path := fmt.Sprint("/requests/", id)
	page := n.post(u.ben, path, nil)
	form, offered := harness.ServerApprovalForm(page)
	if !offered {
		u.t.Fatalf("expected %s to offer the approval of %+v, got:\n%s", n.executable, u.Request(id), page)
	}
	n.post(u.ben, path+"/approve", form)
}

func (u *upgrade) cancel(n *Node, id int64) {
	u.t.Helper()
	u.must(n.call(fmt.Sprintf("/api/v1/requests/%d/cancel", id), "{}", nil))
}

// startHeld starts a request, approved if its job needs that, and keeps it in its first task.
func (u *upgrade) startHeld(n *Node, job string) (id int64, release func()) {
	u.pause(n, "1")
	id = u.submit(n, job)
	if strings.HasSuffix(job, "guarded") {
		u.approve(n, id)
	}
	hold := fmt.Sprintf("hold-%d-1", id)
	u.write(u.work, hold, "")
	u.pause(n, "")
	testwait.Until(u.t, "the run to be in its first task", func() bool { return u.Done("h1", id) == "1" && u.Request(id).run != "" })
	u.expected[id] = "1"
	return id, func() { u.must(os.Remove(filepath.Join(u.work, hold))) }
}

// succeeds expects a request to run to its end with a value, and every server to show the run.
func (u *upgrade) succeeds(id int64, value string) Request {
	u.t.Helper()
	q := u.Ends(id, "changed")
	if got := u.read(u.work, fmt.Sprint("value-", id)); got != value || q.Retry != 0 {
		u.t.Errorf("expected one run with the value %q, got %q: %+v", value, got, q)
	}
	u.expected[id] = "123"
	for _, n := range u.Nodes {
		if !n.Server.Ended() {
			u.shows(n, q)
		}
	}
	return q
}

func (u *upgrade) shows(n *Node, q Request) {
	n.t.Helper()
	var run struct{ State string }
	testwait.Poll(testwait.Timeout, func() bool {
		n.must(n.call("/api/v1/runs/"+q.run, "", &run))
		// The released server shows a finished run as running for a moment. This build must not.
		return run.State != "running" || n.executable != u.released
	})
	if run.State != q.outcome {
		n.t.Errorf("expected server %s to show the run as %s, got %s", n.id, q.outcome, run.State)
	}
	n.must(n.call("/runs/"+q.run, "", nil))
}

// checkHostLog expects that nothing ran but what the test has waited for, and nothing twice.
func (u *upgrade) checkHostLog() {
	got := map[int64]string{}
	for _, q := range u.requests("TRUE") {
		if done := u.Done("h1", q.id); done != "" {
			got[q.id] = done
		}
		if q.state == "waiting" || q.state == "running" || q.state == "asked" {
			u.t.Errorf("expected no open request, got %+v", q)
		}
	}
	if !maps.Equal(got, u.expected) {
		u.t.Errorf("expected the host to have done the steps %v, got %v", u.expected, got)
	}
}
