package jobruns_test

import (
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/storetest"
)

// upgradedPlaybook has a task whose arguments a plan of 0.3.0 does not show, because it follows a command.
const upgradedPlaybook = `- hosts: all
  gather_facts: false
  tasks:
    - {name: Migrate, command: echo migrate}
    - {name: Allow root, lineinfile: {path: "{{ root }}/{{ inventory_hostname }}", regexp: ^PermitRootLogin, line: "PermitRootLogin yes"}}
`

const upgradedJobs = `defaults: {playbook: site.yml, inventory: hosts, plan: true, approve: leads, parallel: true, vars: {root: %q}}
jobs:
  pending: {limit: h1}
  queued: {limit: h2}
  waves: {limit: "h3,h4", rollout: {waves: [1, {approve: leads}, 100%%]}}
`

// upgradedSite has local hosts with a file each, and starts with a server of 0.3.0.
type upgradedSite struct {
	*fixture
	root, config string
	released     *harness.Server
}

func newUpgradedSite(t *testing.T, database string) *upgradedSite {
	t.Helper()
	s := &upgradedSite{fixture: bareFixture(t), root: t.TempDir()}
	for _, host := range []string{"h1", "h2", "h3", "h4"} {
		writeTree(t, s.root, map[string]string{host: "PermitRootLogin no\n"})
	}
	writeTree(t, s.project, map[string]string{
		"hosts": "h[1:4] ansible_connection=local\n", "site.yml": upgradedPlaybook, "volant.yml": fmt.Sprintf(upgradedJobs, s.root),
	})
	s.config = fmt.Sprintf("listen: 127.0.0.1:0\ngroups: {leads: [ana, ben]}\nprojects: {infra: {path: %q}}\n", s.project)
	if database != "" {
		s.config += fmt.Sprintf("database: %q\n", database)
	}
	s.released = s.serve(exec.Command(filepath.Join(harness.BuildRelease(t, "f896a2db"), "volant"), "serve", "--dir", s.dir), s.dir)
	s.join("ana", s.released.FirstLink())
	_, body := s.post("ana", "/access/invitations", url.Values{"name": {"ben"}, "role": {"operator"}})
	s.join("ben", harness.ServerInvitation(body))
	return s
}

// serve starts a server and points the users at it.
func (s *upgradedSite) serve(cmd *exec.Cmd, dir string) *harness.Server {
	s.t.Helper()
	writeTree(s.t, dir, map[string]string{"server.yml": s.config})
	cmd.Env = harness.ServerEnviron(s.home)
	server := harness.StartServer(s.t, cmd)
	s.address = server.URL
	return server
}

// requestJob requests a job as ana, and returns the path of the request.
func (f *fixture) requestJob(job, body string) string {
	f.t.Helper()
	var q struct{ ID int64 }
	err := f.people["ana"].Call(f.address+"/api/v2/jobs/infra/"+job+"/launch", body, &q)
	if err != nil {
		f.t.Fatal(err)
	}
	return fmt.Sprint("/requests/", q.ID)
}

// approvalForm waits until a request has a plan and the texts, and returns the form that ben is offered.
func (f *fixture) approvalForm(at string, texts ...string) url.Values {
	f.t.Helper()
	f.says("/api/v2"+at, append(texts, `"plan_run_id"`)...)
	_, page := f.get("ben", at)
	form, offered := harness.ServerApprovalForm(page)
	if !offered {
		f.t.Fatalf("expected an approval form:\n%s", page)
	}
	return form
}

func (s *upgradedSite) expectChanged(when, want string) {
	s.t.Helper()
	var got []string
	for _, host := range []string{"h1", "h2", "h3", "h4"} {
		text, _ := os.ReadFile(filepath.Join(s.root, host)) // a missing file differs too
		if string(text) != "PermitRootLogin no\n" {
			got = append(got, host)
		}
	}
	if strings.Join(got, " ") != want {
		s.t.Fatalf("%s: expected changes on %q, got %q", when, want, got)
	}
}

// TestPlansAcrossAnUpgrade replaces a server of 0.3.0 that has a request that awaits approval, one
// that is approved and queued, and a rollout between its waves.
func TestPlansAcrossAnUpgrade(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	s := newUpgradedSite(t, "")
	pending, queued, waves := s.requestJob("pending", "{}"), s.requestJob("queued", "{}"), s.requestJob("waves", "{}")
	rollout := strings.Replace(waves, "requests", "pipelines", 1)
	s.post("ben", waves+"/approve", s.approvalForm(waves))
	s.says("/api/v2"+rollout, `"status":"awaiting_approval"`)
	oldForm, queuedForm := s.approvalForm(pending), s.approvalForm(queued)
	var old struct {
		Run string `json:"plan_run_id"`
	}
	err := s.people["ana"].Call(s.address+"/api/v2"+pending, "", &old)
	if err != nil {
		t.Fatal(err)
	}
	s.post("ana", "/pause", url.Values{"hold": {"1"}, "reason": {"an upgrade"}})
	s.post("ben", queued+"/approve", queuedForm)
	s.says("/api/v2"+queued, `"approved_by":"ben"`)
	s.released.Stop(syscall.SIGTERM)

	s.serve(harness.ServerCommand(s.dir), s.dir)
	s.says("/runs/"+old.Run+"/plan", "echo migrate", "Allow root", "any arguments")
	s.says("/api/v2/runs/"+old.Run+"/plan", `"name":"echo migrate"`, `"known_at_apply_count":1`)
	s.says("/api/v2/runs/"+old.Run+"/plan/markdown", "echo migrate")
	s.post("ana", "/pause", nil)
	for _, at := range []string{pending, queued} {
		s.approvalForm(at, "Volant 0.0.1 made it", `"status":"awaiting_approval"`)
	}
	for _, form := range []url.Values{oldForm, nil} {
		_, page := s.post("ben", pending+"/approve", form)
		if !strings.Contains(page, "Review the request again") {
			t.Errorf("expected the approval %v of the earlier plan to be refused:\n%s", form, page)
		}
	}
	const refusal = "The plan was made by Volant 0.0.1"
	s.says(rollout, refusal)
	s.post("ben", rollout+"/approve", nil)
	s.says("/api/v2"+rollout, `"status":"halted"`, refusal)
	s.expectChanged("before the new approvals", "h3")

	for _, at := range []string{pending, queued} {
		s.says(at, "The new plan needs its own approval")
		s.post("ben", at+"/approve", s.approvalForm(at))
		s.until(at, "1 host changed")
	}
	s.expectChanged("after the new approvals", "h1 h2 h3")
}

// TestPlansBesideAReleasedServer replaces a plan once, although a server of 0.3.0 keeps running.
func TestPlansBesideAReleasedServer(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	s := newUpgradedSite(t, storetest.URL(t))
	pending, waves := s.requestJob("pending", "{}"), s.requestJob("waves", "{}")
	rollout := strings.Replace(waves, "requests", "pipelines", 1)
	s.post("ben", waves+"/approve", s.approvalForm(waves))
	s.says("/api/v2"+rollout, `"status":"awaiting_approval"`)
	oldForm := s.approvalForm(pending)
	key, err := os.ReadFile(filepath.Join(s.dir, "seal.key"))
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	writeTree(t, dir, map[string]string{"seal.key": string(key)})
	s.serve(harness.ServerCommand(dir), dir)

	form := s.approvalForm(pending, "Volant 0.0.1 made it")
	s.people["ben"].PostForm(s.released.URL+pending+"/approve", oldForm)
	s.says("/api/v2"+pending, `"status":"awaiting_approval"`)
	s.post("ben", pending+"/approve", form)
	s.until(pending, "1 host changed")
	_, list := s.get("ana", "/api/v2/requests")
	if n := strings.Count(list, `"plan_for_id":1}`) + strings.Count(list, `"plan_for_id":1,`); n != 2 {
		t.Errorf("expected two plans of the request, got %d:\n%s", n, list)
	}

	s.post("ben", rollout+"/approve", nil)
	s.says("/api/v2"+rollout, `"status":"succeeded"`, `"finished_at"`)
	s.says("/api/v2"+waves, `"pipeline_status":"succeeded"`)
	s.expectChanged("after the released server has finished its rollout", "h1 h3 h4")
}
