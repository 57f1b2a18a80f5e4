package rollouts

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"volant/controller/server/model"
	"volant/e2e/browser"
	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// newHaltingSite returns a site whose job halts on a failure, and has remediation. Its hosts serve a file.
func newHaltingSite(l *harness.Lab) *site {
	l.T.Helper()
	root := filepath.Join(l.Home, "hosts")
	for _, host := range hosts {
		l.File("hosts/"+host, "v0")
	}
	s := newSite(l, map[string]string{
		"volant.yml":  haltingJobs("1s"),
		"ansible.cfg": "[volant]\nundo_tracked = " + root + "\n",
		"site.yml":    "- hosts: all\n  gather_facts: false\n  tasks:\n    - template: {src: app.j2, dest: '" + root + "/{{ inventory_hostname }}'}\n",
	}, nil, func(host string) string {
		text, err := os.ReadFile(filepath.Join(root, host))
		if err != nil {
			return "error"
		}
		return string(text)
	})
	s.startPrometheus()
	return s
}

// unitPlaybook runs a service that serves the configuration that it has read at its start.
const unitPlaybook = `- hosts: all
  gather_facts: false
  become: true
  tasks:
    - copy:
        dest: /etc/systemd/system/app.service
        content: |
          [Service]
          RuntimeDirectory=app
          ExecStartPre=/bin/cp /etc/app.conf /run/app/index.html
          ExecStart=/usr/bin/python3 -m http.server 8080 --directory /run/app
    - {template: {src: app.j2, dest: /etc/app.conf}, notify: Restart}
  handlers:
    - {name: Restart, systemd: {name: app, state: restarted, daemon_reload: true}}
`

// newServiceSite is newHaltingSite for systemd hosts, whose service is asked what it serves.
func newServiceSite(l *harness.Lab) *site {
	l.T.Helper()
	l.File("app.j2", "v0")
	out, code := l.Playbook(unitPlaybook)
	l.Want(out, code, 0)
	_, fetch := services(l)
	s := newSite(l, map[string]string{"volant.yml": haltingJobs("4s"), "site.yml": unitPlaybook}, nil, fetch)
	s.startPrometheus()
	return s
}

func haltingJobs(bake string) string {
	return strings.Replace(jobs(bake), "on_failure: undo", "on_failure: halt\n    remediate: {grace: 0s}", 1)
}

// act posts an empty object.
func (s *site) act(path string) {
	s.t.Helper()
	if err := s.user.Call(s.url+path, "{}", nil); err != nil {
		s.t.Fatal(err)
	}
}

// TestRemediationDoesNotRestoreARejectedRevision rolls a canary back by hand after a failed gate.
func TestRemediationDoesNotRestoreARejectedRevision(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	l := harness.NewLab(t, "systemd", "3")
	s := newServiceSite(l)
	post := func(path, body string) (id int64) {
		t.Helper()
		var answer struct{ ID int64 }
		if err := s.user.Call(s.url+path, body, &answer); err != nil {
			t.Fatal(err)
		}
		return answer.ID
	}
	check := func() {
		t.Helper()
		s.shows(fmt.Sprint("/api/v2/requests/", post("/api/v2/jobs/infra/site/launch", `{"check": true}`)), `"status":"finished"`)
	}
	s.await(s.rollOut("v1"), model.PipelineSucceeded)
	good := s.git.Git("rev-parse", "HEAD")
	path := s.rollOut("error")
	bad := s.git.Git("rev-parse", "HEAD")
	p, _ := s.await(path, model.PipelineHalted)
	canary := p.Stages[0].Hosts[0]
	s.expectServed(p, "error", "v1")
	l.MustExec(canary, "printf v1 >/etc/app.conf && systemctl restart app")
	s.act(path + "/cancel")
	check()
	const checksRelease = "The newest commit has a rejected change, so this checks the released revision."
	s.shows("/api/v2/requests?status=finished", checksRelease)

	s.shows("/api/v2/hosts/"+canary, `"status":"failed"`)
	pages, rollout := browser.Visit(t, s.url, "ana"), fmt.Sprint("/pipelines/", p.ID)
	pages.Expect("/#holds", rollout, "Failed", fmt.Sprintf("Rollout %d failed a gate", p.ID))
	pages.Expect("/hosts/"+canary, rollout, "Failed", bad[:12])
	pages.Expect("/jobs/infra/site", rollout, good[:8], bad[:8])
	pages.Expect("/jobs/infra/site#revisions", fmt.Sprint("/requests/", p.ID), good[:12], bad[:12], "h2, h3")
	pages.Expect(rollout, "/jobs/infra/site", "0 of 3 hosts succeeded", "1 failed", "2 not started")
	s.shows("/jobs/infra/site", "present revision was rejected")
	s.shows("/api/v2/jobs/infra/site/revisions?host="+canary, `"status":"rejected"`)
	s.shows("/metrics", `status="rejected",volant_job="infra/site"} 1`)
	s.shows("/metrics", `status="released",volant_job="infra/site"} 2`)

	s.act("/api/v2/holds/1/release")
	check()
	s.shows("/api/v2/hosts/"+canary, `"status":"failed"`)
	testwait.Until(t, "the server has acted on both checks", func() bool {
		return strings.Count(s.user.Get(s.url+"/api/v2/requests?status=finished").Body, checksRelease) >= 2
	})
	if list := s.user.Get(s.url + "/api/v2/requests").Body; strings.Contains(list, `"kind":"remediation"`) {
		t.Errorf("expected no repair, got %s", list)
	}
	s.expectServed(p, "v1", "v1")

	p, _ = s.await(s.rollOut("v2"), model.PipelineSucceeded)
	s.expectServed(p, "v2", "v2")
	s.shows("/api/v2/jobs/infra/site/revisions", `"hosts":["h1","h2","h3"]`)
}

// TestBackupKeepsAHaltedRollout restores a backup into an empty directory. That cancels the
// rollout, which can still be undone.
func TestBackupKeepsAHaltedRollout(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	l := harness.NewLab(t, "process", "3")
	s := newHaltingSite(l)
	s.await(s.rollOut("v1"), model.PipelineSucceeded)
	path := s.rollOut("error")
	p, _ := s.await(path, model.PipelineHalted)
	before := map[string]string{}
	for _, route := range []string{"/api/v2/holds", "/api/v2/jobs/infra/site/revisions"} {
		s.shows(route, `["`+p.Stages[0].Hosts[0]+`"]`)
		before[route] = s.user.Get(s.url + route).Body
	}

	old, restored := filepath.Join(l.Home, "server"), filepath.Join(t.TempDir(), "data")
	file, passphrase := filepath.Join(t.TempDir(), "backup.age"), l.File("passphrase", "a long enough passphrase")
	run := func(dir, action string) {
		t.Helper()
		if out, err := harness.ServerCommand(dir, action, file, "--passphrase-file", passphrase).CombinedOutput(); err != nil {
			t.Fatalf("expected %s to succeed, got %v:\n%s", action, err, out)
		}
	}
	run(old, "backup")
	s.server.Stop(syscall.SIGTERM)
	if err := os.RemoveAll(old); err != nil {
		t.Fatal(err)
	}
	run(restored, "restore")
	if out, err := harness.ServerCommand(restored, "confirm-users").CombinedOutput(); err != nil {
		t.Fatalf("expected the users to be confirmed, got %v:\n%s", err, out)
	}
	cmd := harness.ServerCommand(restored)
	cmd.Env = harness.ServerEnviron(t.TempDir())
	s.url = harness.StartServer(t, cmd).URL

	for route, body := range before {
		s.shows(route, body)
	}
	s.shows("/api/v2/hosts/"+p.Stages[0].Hosts[0], `"status":"failed"`)
	s.await(path, model.PipelineCanceled) // it may have continued since the backup
	s.act(path + "/undo")
	s.await(path, model.PipelineUndone)
	s.expectServed(p, "v1", "v1")
	s.shows("/api/v2/jobs/infra/site/revisions", `"hosts":["h1","h2","h3"]`)
}
