package jobruns_test

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/storetest"
)

// TestApproverSeesThePlan follows a job with plan: true through a stale plan, a second commit, an
// approved run, a plan without changes and a plan with an error.
func TestApproverSeesThePlan(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	const keys = "plan: true, approve: leads, prompts: {token: {type: secret}}"
	s := newUndoSite(t, "", keys)
	_, body := s.post("ana", "/access/invitations", url.Values{"name": {"ben"}, "role": {"operator"}})
	s.join("ben", harness.ServerInvitation(body))
	request := func(path string) string {
		t.Helper()
		var q struct{ ID int64 }
		if err := s.people["ana"].Call(s.address+"/api/v2"+path, `{"answers": {"token": "hunter22"}}`, &q); err != nil {
			t.Fatal(err)
		}
		return fmt.Sprint("/requests/", q.ID)
	}
	approve := func(at string) {
		t.Helper()
		_, page := s.get("ben", at)
		form, offered := harness.ServerApprovalForm(page)
		if !offered {
			t.Fatalf("expected an approval form:\n%s", page)
		}
		s.post("ben", at+"/approve", form)
	}
	const launch = "/jobs/infra/site/launch"
	const added = "\n+             bad\n" // Markdown has the sign in the first column, where forges color it

	cmd := s.remoteCommand()("plan", "infra/site", "-e", "token=hunter22", "--limit", "h1", "--format", "markdown", "--detailed-exitcode")
	if out, _ := cmd.Output(); cmd.ProcessState.ExitCode() != 2 || !strings.Contains(string(out), added) || !strings.Contains(string(out), "on 1 of 1 host.") {
		t.Errorf("expected exit code 2 and the plan of h1 from --on, got %d:\n%s", cmd.ProcessState.ExitCode(), out)
	}

	at := request(launch)
	s.says(at, "Awaiting approval", "on 2 of 2 hosts", "Write the greeting", "-old", "&#43;bad")
	s.says("/api/v2"+at+"/plan", `"changed_host_count":2`)
	s.says("/api/v2"+at+"/plan/markdown", "```diff", added)
	out, err := s.laptopOf("ben")("requests", "show", strings.TrimPrefix(at, "/requests/")).CombinedOutput()
	if text := string(out); err != nil || !strings.Contains(text, "task: Write the greeting") || !strings.Contains(text, "| +bad") || strings.Contains(text, "hunter22") {
		t.Errorf("expected the plan and no secret from volant requests show, got %v:\n%s", err, text)
	}
	s.says("/api/v2/hosts/h1", `"task":"Write the greeting"`) // a finding
	s.expectFiles("after the plan", "old old")
	writeTree(t, s.root, map[string]string{"h1": "edited\n"})
	approve(at)
	stale := s.until(at, "Failed")
	s.says("/runs/"+stale, "stale", "h1")
	s.expectFiles("after a stale plan", "edited old")

	at = request("/runs/" + stale + "/rerun")
	s.says(at, "Awaiting approval", "-edited")
	s.commit(keys, map[string]string{"motd.j2": "good\n"})
	if _, page := s.post("ben", at+"/approve", nil); !strings.Contains(page, "The project has changed") {
		t.Errorf("expected no approval after a second commit:\n%s", page)
	}

	at = request(launch)
	s.says(at, "Awaiting approval", "&#43;good")
	approve(at)
	run := s.until(at, "2 hosts changed")
	s.says("/runs/"+run+"/plan", "-edited", "&#43;good")
	s.expectFiles("after the approved run", "good good")
	s.says("/api/v2/hosts/h1", `"status":"in_sync"`)

	at = request(launch)
	s.says("/runs/"+s.until(at, "2 hosts ok")+"/plan", "No changes.")
	s.says("/api/v2"+at, `"status":"finished"`)

	s.commit(keys, map[string]string{"motd.j2": "better\n", "ansible.cfg": "[volant]\nundo = off\n"})
	at = request(launch)
	s.says(at, "Nothing can be undone on 2 hosts", "The hosts keep no undo data")
	s.says("/api/v2"+at, `"no_undo_data":[{`)

	s.commit(keys, map[string]string{"site.yml": "- hosts: all\n  roles: [missing]\n"})
	s.says(request(launch), "The plan failed", "missing")
}

// TestPlanOnAnotherServer lets one server make a plan and another apply it, for --on.
func TestPlanOnAnotherServer(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	s := newUndoSite(t, storetest.URL(t), "plan: true, approve: leads")
	_, body := s.post("ana", "/access/invitations", url.Values{"name": {"ben"}, "role": {"operator"}})
	s.join("ben", harness.ServerInvitation(body))
	s.serve(s.dirs[1], "drain")
	cmd := s.remoteCommand()("playbook", "infra/site", "--limit", "h1")
	shown := startShowing(t, cmd, "Approval is required")
	s.serve(s.dirs[1], "undrain")
	s.serve(s.dirs[0], "drain")
	s.post("ben", "/requests/1/approve", nil)
	if err := cmd.Wait(); err != nil || !strings.Contains(shown(), "changed=1") {
		t.Fatalf("expected a run with one change, got %v:\n%s", err, shown())
	}
	s.expectFiles("after the run", "bad old")
	if _, list := s.get("ana", "/api/v2/requests"); strings.Count(list, `"plan_for_id":1`) != 1 {
		t.Errorf("expected one request for the plan:\n%s", list)
	}
}

// TestPlanWithoutApproval pushes to a job with plan: true, with a held host and with one that fails.
func TestPlanWithoutApproval(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	const keys = "plan: true, push: main"
	s := newUndoSite(t, "", "plan: true")
	at, _ := s.post("ana", "/jobs/infra/site", url.Values{"what": {"run"}})
	run := s.until(at, "2 hosts changed")
	if err := s.people["ana"].Call(s.address+"/api/v2/runs/"+run+"/undo", `{"hosts": ["h1"]}`, new(struct{})); err != nil {
		t.Fatal(err)
	}
	s.until("/requests/3", "Undone: 1 host")
	writeTree(t, s.root, map[string]string{"h2": "edited\n"})
	s.commit(keys, map[string]string{})
	s.says("/runs/"+s.until("/requests/4", "1 host changed")+"/plan", "on 1 of 1 host")
	s.expectFiles("while h1 is held", "old bad")

	s.commit(keys, map[string]string{"motd.j2": "{{ missing if inventory_hostname == 'h2' else 'good' }}\n"})
	run = s.until("/requests/6", "1 of 2 hosts failed")
	s.says("/runs/"+run+"/plan", "1 host could not be planned", "missing")
	s.expectFiles("after h2 could not be planned", "good bad")
}
