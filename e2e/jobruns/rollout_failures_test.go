package jobruns_test

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// TestRolloutFailures has the local hosts a1 and z1, and h1 with an agent.
func TestRolloutFailures(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	lab := harness.NewLab(t, "process", "1")
	inventory, err := os.ReadFile(lab.Inventory())
	if err != nil {
		t.Fatal(err)
	}
	s := newStagesSite(t, map[string]string{
		"volant.yml": `defaults: {inventory: fleet, playbook: site.yml}
jobs:
  local: {vars: {text: local}, rollout: {waves: [100%], on_failure: undo}}
  remote: {vars: {text: remote}, limit: h1, rollout: {waves: [100%], on_failure: undo}}
  resumed: {vars: {text: resumed}, rollout: {waves: [1, {approve: leads}, 100%]}}
  budget: {vars: {text: budget}, rollout: {waves: [1, {approve: leads}, 100%], max_failures: 1}}
`,
		"fleet":       "a1 ansible_connection=local\nz1 ansible_connection=local\n" + string(inventory),
		"ansible.cfg": "[volant]\nundo_tracked = WORK\n",
		"site.yml": `- hosts: all
  gather_facts: false
  tasks:
    - copy: {dest: "WORK/{{ inventory_hostname }}", content: "{{ text }}"}
    - assert: {that: "ansible_check_mode or ('WORK/broken-' ~ inventory_hostname) is not exists"}
`,
	})
	_, page := s.post("ana", "/access/invitations", url.Values{"name": {"ben"}, "role": {"operator"}})
	s.join("ben", harness.ServerInvitation(page))
	expect := func(id int64, status, message, files string) {
		t.Helper()
		var p pipelineView
		var got []string
		testwait.Until(t, "the pipeline to stop", func() bool {
			return s.people["ana"].Call(fmt.Sprint(s.address, "/api/v2/pipelines/", id), "", &p) == nil && p.Status != "running" && p.Status != "undoing"
		})
		for _, host := range []string{"a1", "h1", "z1"} {
			text, _ := os.ReadFile(filepath.Join(s.work, host)) // missing until a wave writes it
			got = append(got, string(text))
		}
		if p.Status != status || !strings.Contains(p.Message, message) || strings.Join(got, ",") != files {
			t.Fatalf("expected %s, %q and the files %s; got %+v and %q", status, message, files, p, got)
		}
	}
	act := func(user string, id int64, action string) {
		s.api(user, fmt.Sprint("/pipelines/", id, "/", action), "{}", nil)
	}

	expect(s.launch("local", "{}"), "failed", "no undo data: a1, z1", ",,")
	s.putFile(filepath.Join(s.work, "broken-h1"), "")
	expect(s.launch("remote", "{}"), "undone", "failed on h1", ",,")

	id := s.launch("resumed", "{}")
	expect(id, "awaiting_approval", "", "resumed,,")
	s.putFile(filepath.Join(s.work, "z1"), "edited")
	act("ben", id, "approve")
	expect(id, "halted", "stale", "resumed,,edited")
	remove := func(name string) {
		if err := os.Remove(filepath.Join(s.work, name)); err != nil {
			t.Fatal(err)
		}
	}
	remove("z1")
	act("ana", id, "resume")
	expect(id, "halted", "failed on h1", "resumed,resumed,resumed")
	remove("broken-h1")
	act("ana", id, "resume")
	expect(id, "succeeded", "", "resumed,resumed,resumed")

	id = s.launch("budget", "{}")
	expect(id, "awaiting_approval", "", "budget,resumed,resumed")
	if out, code := lab.Run(time.Minute, "volant-lab", "down", "--dir", lab.Dir); code != 0 {
		t.Fatal(out)
	}
	act("ben", id, "approve")
	expect(id, "succeeded", "1 host failed", "budget,resumed,budget")
}
