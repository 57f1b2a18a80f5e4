package jobruns_test

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/e2e/harness"
)

const restartingPlaybook = `- hosts: all
  gather_facts: false
  serial: 1
  tasks:
    - name: Write the greeting
      template: {src: motd.j2, dest: "{{ root }}/{{ inventory_hostname }}", mode: "0644"}
      notify: Restart the app
    - {name: Migrate the database, command: "env true"}
  handlers:
    - {name: Restart the app, shell: "echo {{ inventory_hostname }} $(cat {{ root }}/{{ inventory_hostname }}) >>LOG"}
`

// TestRolloutUndoIsReviewed shows an approver what cannot be undone, and then undoes the rollout and that undo.
func TestRolloutUndoIsReviewed(t *testing.T) {
	const rollout = "approve: leads, rollout: {waves: [{approve: leads}, 100%], on_failure: undo"
	s, log := newUndoSite(t, "", ""), filepath.Join(t.TempDir(), "log")
	_, body := s.post("ana", "/access/invitations", url.Values{"name": {"ben"}, "role": {"operator"}})
	s.join("ben", harness.ServerInvitation(body))
	request := func(keys string) (id int64, page string) {
		t.Helper()
		s.commit(keys, map[string]string{"site.yml": strings.Replace(restartingPlaybook, "LOG", log, 1)})
		var q struct{ ID int64 }
		if err := s.people["ana"].Call(s.address+"/api/v2/jobs/infra/site/launch", "{}", &q); err != nil {
			t.Fatal(err)
		}
		return q.ID, s.says(fmt.Sprint("/requests/", q.ID), "Awaiting approval", "What cannot be undone", "effects outside the tracked directories")
	}
	id, page := request(rollout + "}")
	s.says(fmt.Sprint("/api/v2/requests/", id), `"not_undoable":[{"kind":"command","task":"Migrate the database"`, `{"kind":"handler","task":"Restart the app"`)
	s.post("ana", fmt.Sprint("/requests/", id, "/cancel"), nil)
	id, repeating := request(rollout + ", undo_handlers: true}")
	if !strings.Contains(page, "set undo_handlers") || strings.Contains(repeating, "set undo_handlers") {
		t.Errorf("expected a warning about the handler only without undo_handlers:\n%s\n%s", page, repeating)
	}

	act := func(user, path string) {
		t.Helper()
		if err := s.people[user].Call(s.address+"/api/v2"+path, "{}", nil); err != nil {
			t.Fatal(err)
		}
	}
	form, _ := harness.ServerApprovalForm(s.people["ben"].Get(fmt.Sprint(s.address, "/requests/", id)).Body)
	s.post("ben", fmt.Sprint("/requests/", id, "/approve"), form)
	pipeline := fmt.Sprint("/pipelines/", id)
	s.says(pipeline, "What cannot be undone", "Approval is required")
	s.says("/api/v2"+pipeline, `"not_undoable"`)
	act("ben", pipeline+"/approve")
	s.says("/api/v2"+pipeline, `"kind":"rollout","status":"succeeded"`)

	s.commit("diff: true", map[string]string{}) // an undo follows the job's current rules
	s.says(pipeline+"?action=undo", `name="mixed" value="yes">`)
	if _, body := s.post("ana", pipeline+"/confirm-undo", nil); !strings.Contains(body, "Choose whether") {
		t.Errorf("expected an undo without a choice about mixed hosts to be refused:\n%s", body)
	}
	s.post("ana", pipeline+"/confirm-undo", url.Values{"mixed": {"no"}})
	s.says("/api/v2"+pipeline, `"status":"partly_undone"`, "Mixed hosts were left alone: h1, h2.")
	s.expectFiles("after an undo without mixed hosts", "bad bad")
	act("ana", pipeline+"/undo")
	s.says("/api/v2"+pipeline, `"status":"partly_undone"`, "Commands whose effects are unknown ran on h1, h2.")
	if text, err := os.ReadFile(log); string(text) != "h1 bad\nh2 bad\nh2 old\nh1 old\n" {
		t.Errorf("expected the undo to repeat the handler in reverse order, got %q (%v)", text, err)
	}
	var p struct {
		Stages []struct {
			Attempts []struct {
				Run string `json:"run_id"`
			}
		}
	}
	if err := s.people["ana"].Call(s.address+"/api/v2"+pipeline, "", &p); err != nil {
		t.Fatal(err)
	}
	wave, undo := p.Stages[1].Attempts[0].Run, p.Stages[3].Attempts[0].Run
	s.says("/runs/"+undo, "2 batches", "Effects unknown", "Repeated", "env true", "volant undo "+undo+" --run-handlers --on ", "Commands whose effects are unknown ran on")
	s.says("/api/v2/runs/"+undo+"/reversals", `"unknown_effects":["h1","h2"]`)
	s.says("/api/v2/runs/"+undo+"/undo-items", `"action":"repeated"`)

	remoteCommand := s.remoteCommand()
	const question = "on 2 hosts? [y/N] "
	if out, code := harness.Typed(t, remoteCommand("undo", undo), "never existed? [y/N] ", "n\n"); code != 1 || !strings.Contains(out, "Inventory: ") || !strings.Contains(out, "would restore") {
		t.Errorf("expected the run, a preview and exit code 1, got %d:\n%s", code, out)
	}
	s.expectFiles("after a declined undo", "old old")
	if out, code := harness.Typed(t, remoteCommand("undo", undo, "--run-handlers"), question, "y\n"); code != 0 || !strings.Contains(out, "Hosts: 2 undone.") {
		t.Errorf("expected the undo to be undone, got %d:\n%s", code, out)
	}
	s.expectFiles("after a confirmed undo", "bad bad")

	s.commit("diff: true", map[string]string{"motd.j2": "later\n"})
	at, _ := s.post("ana", "/jobs/infra/site", url.Values{"what": {"run"}})
	later := s.until(at, "2 hosts changed")
	if out, _ := remoteCommand("undo", wave, "--check").CombinedOutput(); !strings.Contains(string(out), "Later runs") || !strings.Contains(string(out), later) {
		t.Errorf("expected the later run %s to be named:\n%s", later, out)
	}
}
