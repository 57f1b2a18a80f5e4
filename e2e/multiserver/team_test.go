package multiserver

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// The directory project infra and the git project shop both have these jobs.
const teamJobs = `  site: {retry: true, parallel: true, prompts: {note: {default: none}}}
  guarded: {retry: true, parallel: true, prompts: {note: {default: none}}, approve: leads}
  pushed: {parallel: true, push: main}
`

var teamProjects = []string{"infra", "shop"}

// team is a site with a git project and an approver.
type team struct {
	*Site
	repository string
	first      *Node
	ben        *harness.ServerClient // approves
	commits    int
	expected   map[int64]string // the steps that each request has done on the host
}

func newTeam(s *Site) *team {
	u := &team{Site: s, repository: s.t.TempDir(), expected: map[int64]string{}}
	record := "  - copy: {content: '{{ note | default(commit) }}', dest: '" + s.work + "/value-{{ q }}'}\n"
	s.write(s.project, "steps.yml", s.read(s.project, "steps.yml")+record)
	s.must(os.CopyFS(u.repository, os.DirFS(s.project)))
	u.git("init", "--quiet", "--initial-branch", "main")
	u.commit()
	s.write(s.work, "hook", "secret")
	s.write(s.work, "token", "first")
	s.settings = fmt.Sprintf("  shop: {git: %q, branch: main, webhook: hook}\ngroups: {leads: [ben]}\n", u.repository)
	s.settings += fmt.Sprintf("secrets: {hook: {file: %s/hook, projects: [shop]}, token: {file: %[1]s/token, projects: [infra, shop]}}\n", s.work)
	u.first = u.join()
	invitation := u.first.post(s.client, "/access/invitations", url.Values{"name": {"ben"}, "role": {"operator"}})
	u.ben = u.first.login("ben", harness.ServerInvitation(invitation))
	return u
}

func (u *team) git(args ...string) {
	cmd := exec.CommandContext(u.t.Context(), "git", slices.Concat([]string{"-C", u.repository, "-c", "user.name=Ana", "-c", "user.email=ana@example.com"}, args)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		u.t.Fatalf("git %s: %v\n%s", args, err, out)
	}
}

// commit returns the value that the job pushed writes in the new commit.
func (u *team) commit() string {
	u.commits++
	value := fmt.Sprint("commit", u.commits)
	u.write(u.repository, "volant.yml", strings.Replace(u.read(u.project, "volant.yml"), "push: main", "push: main, description: "+value+", vars: {commit: "+value+"}", 1))
	u.git("add", ".")
	u.git("commit", "--quiet", "--message", value)
	return value
}

// join adds a server.
func (u *team) join() *Node {
	n := u.Add()
	u.awaitCommit(n)
	return n
}

func (u *team) awaitCommit(n *Node) {
	testwait.Until(u.t, "the server to have the last commit", func() bool {
		var jobs json.RawMessage
		u.must(n.call("/api/v2/jobs", "", &jobs))
		return strings.Contains(string(jobs), fmt.Sprintf(`"commit%d"`, u.commits))
	})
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

func (u *team) pause(n *Node, hold string) {
	n.post(u.client, "/pause", url.Values{"hold": {hold}, "reason": {"a test"}})
}

// submit requests a job with a prompt value that succeeds checks.
func (u *team) submit(n *Node, job string) int64 {
	u.t.Helper()
	id, err := n.tryAsk(job, `{"limit": "h1", "answers": {"note": "answered"}}`)
	u.must(err)
	return id
}

// approve submits the form on the request's page.
func (u *team) approve(n *Node, id int64) {
	u.t.Helper()
	path := fmt.Sprint("/requests/", id)
	page := n.post(u.ben, path, nil)
	form, offered := harness.ServerApprovalForm(page)
	if !offered {
		u.t.Fatalf("expected server %s to offer the approval of %+v, got:\n%s", n.id, u.Request(id), page)
	}
	n.post(u.ben, path+"/approve", form)
}

func (u *team) cancel(n *Node, id int64) {
	u.t.Helper()
	u.must(n.call(fmt.Sprintf("/api/v2/requests/%d/cancel", id), "{}", nil))
}

// startHeld starts a request, approved if its job needs that, and keeps it in its first task.
func (u *team) startHeld(n *Node, job string) (id int64, release func()) {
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
func (u *team) succeeds(id int64, value string) Request {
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

func (u *team) shows(n *Node, q Request) {
	n.t.Helper()
	var run struct{ Status string }
	n.must(n.call("/api/v2/runs/"+q.run, "", &run))
	if run.Status != q.outcome {
		n.t.Errorf("expected server %s to show the run as %s, got %s", n.id, q.outcome, run.Status)
	}
	n.must(n.call("/runs/"+q.run, "", nil))
}

// checkHostLog expects that nothing ran but what the test has waited for, and nothing twice.
func (u *team) checkHostLog() {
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
