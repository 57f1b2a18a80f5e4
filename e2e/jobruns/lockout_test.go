package jobruns_test

import (
	"fmt"
	"net/url"
	"os"
	"strings"
	"testing"

	"volant/e2e/harness"
)

// TestLockoutOfAJob lets a job break sudo. Its run fails, the host restores access and keeps the
// rest, and the job leaves the host out until its playbook changes.
func TestLockoutOfAJob(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	lab := harness.NewLab(t, "systemd", "1")
	inventory, err := os.ReadFile(lab.Inventory())
	if err != nil {
		t.Fatal(err)
	}
	const play = "- hosts: all\n  gather_facts: false\n  become: true\n  tasks:\n    - "
	f := bareFixture(t)
	writeTree(t, f.project, map[string]string{
		"hosts":      string(inventory),
		"volant.yml": "jobs:\n  harden: {playbook: harden.yml, inventory: hosts, revert_on_lockout: 20s}\n  ping: {playbook: ping.yml, inventory: hosts}\n",
		"harden.yml": play + "copy: {dest: /etc/wanted, content: wanted}\n    - " + `copy: {dest: /etc/sudoers.d/zz, content: "deploy ALL=(ALL) !ALL\n", mode: "0440"}`,
		"ping.yml":   play + "ping:",
	})
	f.start()
	launch := func(job string) string {
		at, _ := f.post("ana", "/jobs/infra/"+job, url.Values{"what": {"run"}})
		return at
	}
	f.until(launch("ping"), "1 host ok") // installs the agent

	run := f.during(launch("harden"), "")
	var queued struct{ ID int64 }
	if err := f.people["ana"].Call(f.address+"/api/v2/jobs/infra/harden/launch", `{"limit": "h1"}`, &queued); err != nil {
		t.Fatal(err)
	}
	lab.Eventually("h1", "ls /var/lib/volant-lockout/verdicts-*/*.json >/dev/null 2>&1 && echo reverted", "reverted")
	_, body := f.await("/api/v2/runs/"+run, "an ended run", func(_, body string) bool { return !strings.Contains(body, `"status":"running"`) })
	if !strings.Contains(body, `"status":"failed"`) {
		t.Errorf("expected the run to end as failed, got %s", body)
	}
	f.says("/runs/"+run, "Confirm access")
	f.says(fmt.Sprint("/requests/", queued.ID), "the job is held on all hosts of this run (h1)")
	f.says("/jobs/infra/harden", "caused a lockout", "Release")

	next := f.until(launch("ping"), "1 host ok")
	f.says("/runs/"+next+"/text", "h1 restored access after run "+run, "the rest of the run stays")
	f.says("/api/v2/runs/"+run+"/reversals", `"result":"access_restored"`, next)
	f.says("/api/v2/runs/"+run, `"status":"failed"`)
	f.says("/api/v2/hosts/h1", `"status":"failed"`)

	// The reversal is previewed on the page, and the rest is undone with the printed command.
	undo := "/runs/" + run + "/undo"
	f.says("/runs/"+next+"/text", "volant undo "+run+" --limit h1 --on http")
	f.says("/runs/"+run, undo+"?revert=yes")
	at, _ := f.post("ana", undo, url.Values{"what": {"check"}, "scope": {"all"}, "revert": {"yes"}})
	preview := f.until(at, "may have caused the lockout")
	f.says(undo+"?from="+preview, "This undoes the lockout revert")
	lab.Eventually("h1", "test ! -e /etc/sudoers.d/zz && cat /etc/wanted", "wanted")
	out, err := f.laptopOf("ana")("undo", run, "--limit", "h1").CombinedOutput()
	if err != nil {
		t.Fatalf("expected the rest to be undone, got %v:\n%s", err, out)
	}
	lab.Eventually("h1", "test -e /etc/wanted || echo removed", "removed")

	writeTree(t, f.project, map[string]string{"harden.yml": play + "copy: {dest: /etc/marker, content: changed}"})
	f.until(launch("harden"), "1 host changed")
	f.says("/api/v2/holds", `"items":[]`)
}
