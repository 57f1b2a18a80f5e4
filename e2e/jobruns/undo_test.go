package jobruns_test

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/storetest"
)

const undoPlaybook = `- hosts: all
  gather_facts: false
  tasks:
    - {name: Write the greeting, template: {src: motd.j2, dest: "{{ root }}/{{ inventory_hostname }}", mode: "0644"}}
`

// undoSite is a git project on two lab hosts, with one server or, on PostgreSQL, two.
type undoSite struct {
	*fixture
	git  *gittest.Remote
	root string // has a file for each host
	dirs []string

	otherJobs string // the lines that follow the job site in volant.yml
}

func newUndoSite(t *testing.T, database, keys string) *undoSite {
	t.Helper()
	s := &undoSite{fixture: bareFixture(t), git: gittest.New(t), root: t.TempDir()}
	inventory, err := os.ReadFile(harness.NewLab(t, "process", "2").Inventory())
	if err != nil {
		t.Fatal(err)
	}
	writeTree(t, s.root, map[string]string{"h1": "old\n", "h2": "old\n"})
	// Records have no diffs of private files, nor of files below a private directory.
	if err := errors.Join(os.Chmod(filepath.Join(s.root, "h1"), 0o644), os.Chmod(s.root, 0o755), os.Chmod(filepath.Dir(s.root), 0o755)); err != nil {
		t.Fatal(err)
	}
	s.commit(keys, map[string]string{
		"hosts": string(inventory), "site.yml": undoPlaybook, "motd.j2": "bad\n", "ansible.cfg": "[volant]\nundo_tracked = " + s.root + "\n",
	})
	config := fmt.Sprintf("listen: 127.0.0.1:0\ngroups: {leads: [ana, ben]}\nprojects: {infra: {git: %q, poll: 1s, launch_refs: mine}}\n", s.git.Dir)
	s.dirs = []string{s.dir}
	if database != "" {
		s.dirs, config = append(s.dirs, t.TempDir()), config+fmt.Sprintf("database: %q\n", database)
	}
	for _, dir := range s.dirs {
		writeTree(t, dir, map[string]string{"server.yml": config})
		if key, err := os.ReadFile(filepath.Join(s.dir, "seal.key")); err == nil {
			writeTree(t, dir, map[string]string{"seal.key": string(key)})
		}
		cmd := harness.ServerCommand(dir)
		cmd.Env = harness.ServerEnviron(s.home)
		server := harness.StartServer(t, cmd)
		if dir == s.dir {
			s.address = server.URL
			s.join("ana", server.FirstLink())
		}
	}
	s.says("/jobs", "/jobs/infra/site")
	return s
}

// commit commits files and the job site with more keys, and waits until the server has them.
func (s *undoSite) commit(keys string, files map[string]string) {
	s.t.Helper()
	files["volant.yml"] = fmt.Sprintf("jobs:\n  site: {playbook: site.yml, inventory: hosts, vars: {root: %q}, %s}\n%s", s.root, keys, s.otherJobs)
	writeTree(s.t, s.git.Dir, files)
	s.git.Git("add", ".")
	s.git.Git("commit", "-q", "-m", "a change")
	if s.address != "" {
		s.post("ana", "/jobs/infra", nil)
		s.says("/api/v2/projects", s.git.Git("rev-parse", "HEAD"))
	}
}

func (s *undoSite) expectFiles(when, want string) {
	s.t.Helper()
	var got []string
	for _, host := range []string{"h1", "h2"} {
		text, _ := os.ReadFile(filepath.Join(s.root, host)) // a missing file differs too
		got = append(got, strings.TrimSpace(string(text)))
	}
	if strings.Join(got, " ") != want {
		s.t.Fatalf("%s: expected the hosts to have %q, got %q", when, want, got)
	}
}

func (s *undoSite) serve(dir string, args ...string) {
	s.t.Helper()
	if out, err := harness.ServerCommand(dir, args...).CombinedOutput(); err != nil {
		s.t.Fatalf("volant serve %v: %v\n%s", args, err, out)
	}
}

// TestUndoHoldsTheJob previews and approves an undo on one host. Other runs leave that host out
// until a commit changes the job's template.
func TestUndoHoldsTheJob(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	s := newUndoSite(t, "", "diff: true")
	at, _ := s.post("ana", "/jobs/infra/site", url.Values{"what": {"run"}})
	run := s.until(at, "2 hosts changed")
	s.says("/runs/"+run+"/changes", s.root+"/h1", "Reversible", "Write the greeting")
	s.says("/api/v2/runs/"+run+"/changes?host=h2", `"name":"`+s.root+`/h2"`, `"reversal":"exact"`)
	s.serve(s.dir, "secret", "rekey")

	s.commit("approve: leads", map[string]string{})
	_, body := s.post("ana", "/access/invitations", url.Values{"name": {"ben"}, "role": {"operator"}})
	s.join("ben", harness.ServerInvitation(body))
	undo := "/runs/" + run + "/undo"
	for _, form := range []string{"what=run&scope=all", "what=check&scope=selected", "what=check&scope=all&host=h1", "what=check"} {
		values, _ := url.ParseQuery(form) // they are valid
		if at, _ := s.post("ana", undo, values); at != undo {
			t.Errorf("%s: expected the form again, got %s", form, at)
		}
	}
	at, _ = s.post("ana", undo, url.Values{"what": {"check"}, "scope": {"selected"}, "host": {"h1"}})
	preview := s.until(at, "Would be undone: 1 host")
	s.says("/runs/"+preview, undo+"?from="+preview, "-bad", "&#43;old")
	s.expectFiles("after the preview", "bad bad")
	if _, body := s.post("ana", "/jobs/infra/site", url.Values{"what": {"run"}, "again": {preview}}); !strings.Contains(body, "That run is an undo") {
		t.Errorf("expected that the job's form does not repeat an undo:\n%s", body)
	}

	at, _ = s.post("ana", undo, url.Values{"what": {"run"}, "from": {preview}})
	s.says(at, "Awaiting approval", "This request runs no playbook", "/runs/"+preview)
	s.post("ben", at+"/approve", nil)
	undone := s.until(at, "Undone: 1 host")
	s.expectFiles("after the undo", "old bad")
	s.says("/runs/"+run, `href="/runs/`+undone+`"`)
	s.says("/runs/"+undone, "Undo of infra/site", `href="/runs/`+run+`"`)
	s.says("/hosts/h1", "Pending changes", "Release")
	s.says("/metrics", "volant_server_held_hosts 1", `volant_server_undo_hosts{state="undone"} 1`)
	s.says("/access/log", "undo of run "+run, "Job held")

	s.commit("push: main", map[string]string{"README": "The job does not read this.\n"})
	pushed := s.until("/requests/4", "1 host ok")
	s.says("/runs/"+pushed+"/text", "this run leaves them out: h1")
	s.says("/runs/"+pushed, "this run leaves them out: h1", "without held hosts")
	s.says("/api/v2/runs/"+pushed, `"held_hosts":["h1"]`)
	const schedule = "schedules: [{cron: '@every 2s', zone: UTC, limit: h1}]"
	s.commit(schedule, map[string]string{})
	s.says("/jobs/infra/site", "Skipped: after an undo, a rollback, a lockout or a failed gate, the job is held on all hosts of this run (h1).", "A run leaves out held hosts")
	s.expectFiles("while the job is held", "old bad")

	s.commit(schedule, map[string]string{"motd.j2": "good\n"})
	s.says("/api/v2/holds", `"items":[]`)
	s.says("/api/v2/hosts/h1", `"status":"in_sync"`)
	s.expectFiles("after the correction", "good bad")
	s.commit("diff: true", map[string]string{})
	s.says("/api/v2/queue", `"items":[]`)
}

// TestUndoOnAnotherServer lets the server that did not start a run undo it, by the API.
func TestUndoOnAnotherServer(t *testing.T) {
	harness.SystemTier(t)
	s := newUndoSite(t, storetest.URL(t), "diff: true")
	request := func(path, body, text string) (run, server string) {
		t.Helper()
		var q struct {
			ID     int64
			Server string `json:"server_id"`
		}
		if err := s.people["ana"].Call(s.address+"/api/v2"+path, body, &q); err != nil {
			t.Fatal(err)
		}
		run = s.until(fmt.Sprint("/requests/", q.ID), text)
		if err := s.people["ana"].Call(fmt.Sprint(s.address, "/api/v2/requests/", q.ID), "", &q); err != nil {
			t.Fatal(err)
		}
		return run, q.Server
	}
	s.serve(s.dirs[1], "drain")
	run, first := request("/jobs/infra/site/launch", "{}", "2 hosts changed")
	s.serve(s.dirs[1], "undrain")
	s.serve(s.dirs[0], "drain")
	commit := s.git.Git("rev-parse", "HEAD")
	s.commit("diff: false", map[string]string{})
	if err := os.RemoveAll(filepath.Join(s.dirs[1], "projects", "infra", commit)); err != nil { // as if it had been pruned
		t.Fatal(err)
	}

	writeTree(t, s.root, map[string]string{"h2": "edited\n"})
	undo, second := request("/runs/"+run+"/undo", "{}", "Left alone: 1 host")
	s.expectFiles("after the undo", "old edited")
	if first == second {
		t.Errorf("expected another server than %s to undo the run", first)
	}
	s.says("/api/v2/runs/"+undo, `"status":"failed"`, `"undo":true`)
	s.says("/api/v2/runs/"+run+"/reversals", `"result":"left_alone"`, `"result":"undone"`, undo)
	s.says("/api/v2/runs/"+undo+"/undo-items", `"result":"restored"`)

	writeTree(t, s.root, map[string]string{"h2": "bad\n"})
	request("/runs/"+undo+"/rerun", `{"on": "failed"}`, "Undone: 1 host")
	s.expectFiles("after the rerun of the undo", "old old")
	s.post("ana", "/jobs/holds/1/release", url.Values{"scope": {"all"}})
	request("/jobs/infra/site/launch", "{}", "1 host changed")
	s.expectFiles("after the release of h1", "bad old")
}
