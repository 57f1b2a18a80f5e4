package jobruns_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"volant/controller/server/setup/settings"
	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

const pipelineJobs = `defaults: {inventory: hosts, notify: ops, vars: {root: %q}}
jobs:
  write: {playbook: write.yml}
  test: {playbook: test.yml}
  release: {steps: [write, test]}
  gated: {steps: [write, {approve: leads}, write]}
  sliced: {playbook: write.yml, slices: 2}
  site: {playbook: site.yml, rollout: {waves: [1, 100%%]}}
`

// TestPipelinesFromTheCommandLine starts and controls steps, slices and rollouts with --on. Each
// state is notified once, and no run of a stage is.
func TestPipelinesFromTheCommandLine(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	f, root := bareFixture(t), t.TempDir()
	var mu sync.Mutex
	var titles []string
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		title, _ := io.ReadAll(r.Body) // a partial title fails the comparison
		mu.Lock()
		defer mu.Unlock()
		titles = append(titles, regexp.MustCompile(` \d+ `).ReplaceAllString(string(title), " "))
	}))
	defer hook.Close()
	f.with = func(s *settings.Settings) {
		s.Notify = map[string]settings.Notify{"ops": {Webhook: &settings.Webhook{URL: hook.URL, Template: "{{.Title}}"}}}
	}
	const play = "- hosts: all\n  gather_facts: false\n  tasks:\n"
	writeTree(t, f.project, map[string]string{
		"volant.yml": fmt.Sprintf(pipelineJobs, root), "hosts": "a ansible_connection=local\nb ansible_connection=local\n",
		"write.yml": play + "    - {name: Write, debug: {msg: written}}\n",
		"test.yml":  play + "    - {name: Test, assert: {that: \"(root + '/fixed') is exists\"}}\n",
		"site.yml":  play + "    - {name: Configure, copy: {content: new, dest: '{{ root }}/{{ inventory_hostname }}', mode: '0644'}}\n",
	})
	f.start()
	t.Cleanup(func() { f.stop() })
	f.says("/jobs", "/jobs/infra/site")
	remoteCommand := f.remoteCommand()
	volant := func(args string, code int, texts ...string) (id string) {
		t.Helper()
		cmd := remoteCommand(strings.Fields(args)...)
		out, _ := cmd.CombinedOutput() // its code is checked
		if got := cmd.ProcessState.ExitCode(); got != code || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(string(out), text) }) {
			t.Fatalf("volant %s: expected exit code %d and %q, got %d:\n%s", args, code, texts, got, out)
		}
		return pipelineID(string(out))
	}

	id := volant("playbook infra/release", 2, "Stage 1, write", "TASK [Write]", "TASK [Test]", ": failed.")
	volant("pipeline list --status failed", 0, "infra/release  steps  Failed")
	volant("status", 0, "infra/release pipeline "+id+": failed.")
	volant("pipeline show "+id+" --json", 0, `"status": "failed"`, `"run_id": "`)
	volant("pipeline pause "+id, 1, "rejected the request")
	writeTree(t, root, map[string]string{"fixed": ""})
	volant("pipeline resume "+id+" --reason fixed", 0)
	f.says("/requests/"+id, "2 of 2 stages succeeded", `class="state ok">Succeeded`)
	f.says("/api/v2/requests/"+id, `"status":"finished"`, `"pipeline_status":"succeeded"`)

	volant("playbook infra/sliced", 0, "Stage 2,", "Hosts: 2 ok, 0 changed", ": succeeded.")
	id = volant("playbook infra/site", 0, "Plan: ", "Stage 2,", "TASK [Configure]", "Hosts: 0 ok, 2 changed")
	f.says("/pipelines/"+id, "View the plan", "Undo 2 hosts")
	f.says("/runs", "/pipelines/"+id)
	f.says("/jobs/infra/site", "/pipelines/"+id)

	cmd := remoteCommand("playbook", "infra/gated")
	shown := startShowing(t, cmd, "awaiting approval")
	id = pipelineID(shown())
	volant("pipeline approve "+id, 1, "rejected the request") // her own
	volant("pipeline cancel "+id+" --stage 1", 1, "stage 1")
	volant("pipeline cancel "+id+" --stage 2", 0)
	err := cmd.Wait()
	if cmd.ProcessState.ExitCode() != 2 || !strings.Contains(shown(), ": canceled.") {
		t.Errorf("expected exit code 2 after the cancellation, got %v:\n%s", err, shown())
	}
	volant("pipeline show 999", 1, "999")
	volant("pipeline show", 2, "missing argument ID")
	volant("pipeline list --job=", 1, "not empty")
	f.says("/metrics", `volant_server_job_pipelines{job="infra/site",state="succeeded",volant_job="infra/site"} 1`,
		`volant_server_job_pipeline_stages{job="infra/site",state="succeeded",volant_job="infra/site"} 2`)

	want := []string{
		"infra/gated: pipeline is awaiting approval", "infra/gated: pipeline was canceled", "infra/release: pipeline failed", "infra/release: pipeline succeeded",
		"infra/site: rollout succeeded", "infra/sliced: pipeline succeeded",
	}
	var got []string
	if !testwait.Poll(testwait.Timeout, func() bool {
		mu.Lock()
		defer mu.Unlock()
		got = slices.Sorted(slices.Values(titles))
		return slices.Equal(got, want)
	}) {
		t.Errorf("expected the notifications %q, got %q", want, got)
	}
}

// TestRolloutIsApprovedAndUndone takes a rollout through a manual gate on its page, until it halts,
// and undoes it from the command line.
func TestRolloutIsApprovedAndUndone(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	s := newUndoSite(t, "", "diff: true")
	s.commit("rollout: {waves: [1, {approve: leads}, 100%]}", map[string]string{
		"site.yml": undoPlaybook + "    - {name: Verify, command: 'expr {{ inventory_hostname }} = h1'}\n",
	})
	_, body := s.post("ana", "/access/invitations", url.Values{"name": {"ben"}, "role": {"operator"}})
	s.join("ben", harness.ServerInvitation(body))
	remoteCommand := s.remoteCommand()
	cmd := remoteCommand("playbook", "infra/site")
	shown := startShowing(t, cmd, "Approval is required")
	id := pipelineID(shown())
	page := "/pipelines/" + id
	s.expectFiles("at the manual gate", "bad old")
	for who, may := range map[string]bool{"ana": false, "ben": true} {
		_, fleet := s.get(who, "/")
		if _, body := s.get(who, page); strings.Contains(body, page+"/approve") != may || strings.Contains(fleet, "Awaiting your approval") != may {
			t.Errorf("expected the approval to be offered to %s: %v, got:\n%s", who, may, body)
		}
	}
	if _, body := s.post("ben", page+"/approve", url.Values{"stage": {"1"}}); !strings.Contains(body, "not at stage 1") {
		t.Fatalf("expected an outdated form to be refused, got:\n%s", body)
	}
	s.post("ben", page+"/approve", url.Values{"stage": {"2"}})
	exit := cmd.Wait()
	if cmd.ProcessState.ExitCode() != 2 || !strings.Contains(shown(), ": halted.") {
		t.Fatalf("expected exit code 2 after the halt, got %v:\n%s", exit, shown())
	}
	if out, err := remoteCommand("pipeline", "undo", id).CombinedOutput(); err != nil {
		t.Fatalf("expected the undo to start, got %v:\n%s", err, out)
	}
	s.says("/api/v2/pipelines/"+id, `"status":"partly_undone"`) // a command cannot be undone
	s.expectFiles("after the undo", "old old")
	if _, body := s.get("ana", "/api/v2/requests/"+id); strings.Contains(body, `"run_id":`) || !strings.Contains(body, `"error":"Undo requested by ana.`) {
		t.Errorf("expected the request to have an error and no run, got %s", body)
	}
}

// pipelineID returns the ID in the first link to a pipeline, or "".
func pipelineID(output string) string {
	return strings.TrimPrefix(regexp.MustCompile(`/pipelines/\d+`).FindString(output), "/pipelines/")
}
