// Package week tests the features of the server together, as a team uses them in one week.
package week

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"volant/controller/project/lock"
	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testprogram"
	"volant/internal/testkit/testwait"
)

const jobs = `defaults: {inventory: hosts, ssh_key: deploy}
jobs:
  motd: {playbook: motd.yml}
  site:
    playbook: site.yml
    secrets: {license_key: license}
    approve: leads
    watch: true
    rollout:
      waves: [canary, 100%]
      bake: 1s
      gates: [{name: error rate, query: shop_error_ratio, max: 0.01}]
      on_failure: undo
`

const (
	approved  = "site by ana, approved by ben: finished"
	terms     = "No refunds"
	lockedAt  = "1.1.0" // the version of the theme in the lock
	firstName = "Open the shop"
)

// story has what later steps need to know about earlier ones.
type story struct {
	*team
	motdRun string  // from before the upgrade, with undo data
	open    request // awaits approval at the upgrade
	lock    string  // its digest
}

// TestWeekOfATeam follows the manual on PostgreSQL and systemd hosts. After each step, the API, the
// metrics, the pages, the hosts' files and their service must match a model of all steps so far.
func TestWeekOfATeam(t *testing.T) {
	harness.SystemTier(t)
	earlier := t.TempDir()
	testprogram.CopyAsEarlier(t, testprogram.Path(t, "volant"), filepath.Join(earlier, "volant"))
	tellStory(t, earlier)
}

// TestWeekFromThePreviousRelease starts the same week with the real previous release.
func TestWeekFromThePreviousRelease(t *testing.T) {
	tellStory(t, harness.PreviousRelease(t))
}

// tellStory starts with the programs in the directory earlier, and upgrades to this build.
func tellStory(t *testing.T, earlier string) {
	testneed.Programs(t, "curl")
	s := &story{team: newTeam(t)}
	s.bin = earlier
	s.step("the team uses an earlier release", s.useReleased)
	s.step("the server is upgraded", s.upgrade)
	s.step("the hosts are still watched", s.editAndRevert)
	s.step("the open approval is completed", s.completeApproval)
	s.step("the project is locked", s.lockProject)
	s.step("a run from before the upgrade is undone", func() { s.undoMotd("h1") })
	s.step("a host enrolls and converges", s.enroll)
	s.step("a good rollout", func() { s.goodRollout("Double the workers", 8) })
	s.step("a bad rollout is undone", s.badRollout)
	s.step("a hand edit is repaired without the bad commit", func() { s.editAndRepair("h2") })
	s.step("the bad commit is reverted", s.revert)
	s.step("a backup is restored on an empty machine", s.restore)
	s.step("the restored server repairs the enrolled host and undoes a run from before the upgrade", func() {
		s.editAndRepair("h3")
		s.undoMotd("h2")
	})
	s.step("the restored server rolls out", func() { s.goodRollout("Add more workers", 12) })
}

func workers(n int) map[string]string {
	return map[string]string{"roles/shop/defaults/main.yml": fmt.Sprintln("workers:", n)}
}

// configured expects the hosts to serve values from the project, from its collection and from a secret.
func (s *story) configured(workers int, theme string, hosts ...string) {
	for _, host := range hosts {
		s.want.Config[host] = fmt.Sprintf("workers=%d theme=%s", workers, theme)
	}
}

func (s *story) status(job, status string, hosts ...string) {
	for _, host := range hosts {
		s.want.Status[job+" on "+host] = status
	}
}

// released expects a revision to be released on the hosts. Only rejected revisions stay listed beside it.
func (s *story) released(subject, hosts string) {
	for other, status := range s.want.Revisions {
		if status != "rejected" {
			delete(s.want.Revisions, other)
		}
	}
	s.want.Revisions[subject] = "released on " + hosts
}

// rollOut requests the job site in Ana's terminal, and lets Ben approve a plan that shows some texts.
// The second result checks the exit code and the output of Ana's command.
func (s *story) rollOut(planned ...string) (int64, func(code int, texts ...string) string) {
	s.t.Helper()
	wait := s.start(s.remote(s.ana, "playbook", "shop/site"))
	id := s.approve(planned...)
	s.awaitEnd(id)
	s.want.Requests[id] = approved
	return id, wait
}

func (s *story) useReleased() {
	s.want = state{
		Config: map[string]string{}, Requests: map[int64]string{}, Pipelines: map[int64]string{}, Revisions: map[string]string{},
		Motd: map[string]string{"h1": "Tuesday", "h2": "Tuesday"}, Status: map[string]string{}, Watched: []string{"h1", "h2"},
	}
	s.publishTheme("1.0.0")
	s.write(s.git.Dir, "volant.yml", jobs)
	s.write(s.git.Dir, "motd", "Monday")
	s.commit(firstName, workers(2))
	s.serve()
	for name, value := range map[string]string{"deploy": s.read(filepath.Join(s.lab.Dir, "keys", "id")), "license": licenseKey} {
		cmd := s.volant("serve", "secret", "set", name, "--projects", "shop", "--dir", s.data)
		cmd.Stdin = strings.NewReader(value)
		s.run(cmd)
	}
	s.ana = s.join("ana", s.server.URL+s.server.FirstLink())
	var invitation struct{ URL string }
	s.must(s.ana.Call(s.server.URL+"/api/v2/invitations", `{"user": "ben", "role": "operator"}`, &invitation))
	s.ben = s.join("ben", s.server.URL+harness.ServerInvitation(invitation.URL))
	s.awaitProject()

	api[request](s.team, "jobs/shop/site/launch", "{}")
	first := s.awaitReview()
	s.must(s.sendApproval(first).Err())
	s.awaitEnd(first.ID)
	s.want.Requests[first.ID], s.want.Pipelines[first.ID] = approved, "succeeded"
	s.configured(2, "1.0.0", "h1", "h2")
	s.released(firstName, "h1 h2")

	runMotd := func() {
		q := s.awaitEnd(api[request](s.team, "jobs/shop/motd/launch", "{}").ID)
		s.motdRun, s.want.Requests[q.ID] = q.Run, "motd by ana: finished"
	}
	runMotd()
	s.push("Change the message", map[string]string{"motd": "Tuesday"})
	runMotd()
	s.status("motd", "in_sync", "h1", "h2")

	s.push("Add workers", workers(4))
	api[request](s.team, "jobs/shop/site/launch", "{}")
	s.open = s.awaitReview()
	s.want.Requests[s.open.ID] = "site by ana: awaiting_approval"
	s.status("site", "pending_changes", "h1", "h2")
}

func (s *story) sendApproval(q request) harness.ServerResponse {
	return s.send(s.ben, fmt.Sprintf("/api/v2/requests/%d/approve", q.ID), fmt.Sprintf(`{"digest": %q}`, q.Digest))
}

func (s *story) upgrade() {
	s.server.Stop(syscall.SIGTERM)
	s.bin = s.lab.Bin
	s.serve()
	s.await(s.open.ID, "to get a new plan, with a notice", func(q request) bool {
		return q.PlanRun != "" && q.PlanRun != s.open.PlanRun && q.PlanNotice != ""
	})
	s.expectPage("/runs/"+s.open.PlanRun+"/plan", "/etc/shop.conf")
}

// editAndRevert starts no check itself. No run has changed the hosts since the upgrade.
func (s *story) editAndRevert() {
	s.lab.MustExec("h2", "printf 'All refunds' > /etc/shop.terms")
	s.status("site", "drifted", "h2")
	s.verify()
	s.expectPage("/", "Write the terms", "-All refunds")
	s.lab.MustExec("h2", "printf '"+terms+"' > /etc/shop.terms")
	s.status("site", "pending_changes", "h2")
}

func (s *story) completeApproval() {
	s.expectPage(fmt.Sprint("/requests/", s.open.ID), "The new plan needs its own approval.", "workers=4")
	var review struct {
		Review struct {
			Check struct{ Status string } `json:"last_check"`
		}
	}
	s.must(s.ben.Call(fmt.Sprint(s.server.URL, "/api/v2/requests/", s.open.ID), "", &review))
	if got := review.Review.Check.Status; got != "would_change" {
		s.t.Errorf("expected the approver to see that the last check would change hosts, got %q", got)
	}
	if r := s.sendApproval(s.open); r.Status != http.StatusConflict {
		s.t.Fatalf("expected an approval of the earlier plan to be refused, got status %d: %s", r.Status, r.Body)
	}
	s.awaitEnd(s.approve("+workers=4"))
	s.want.Requests[s.open.ID], s.want.Pipelines[s.open.ID] = approved, "succeeded"
	s.status("site", "in_sync", "h1", "h2")
	s.configured(4, "1.0.0", "h1", "h2")
	s.released("Add workers", "h1 h2")
}

func (s *story) lockProject() {
	s.publishTheme(lockedAt)
	cmd := s.volant("lock")
	cmd.Dir, cmd.Env = s.git.Dir, append(cmd.Env, "HOME="+s.lab.Home)
	s.run(cmd, "volant.lock has 1 collection")
	s.publishTheme("1.2.0") // no host may get it
	var err error
	s.lock, err = lock.Digest(filepath.Join(s.git.Dir, lock.Name))
	s.must(err)
	s.push("Lock the project", nil)

	id, wait := s.rollOut("theme=" + lockedAt)
	wait(0)
	s.want.Pipelines[id] = "succeeded"
	s.configured(4, lockedAt, "h1", "h2")
	s.released("Lock the project", "h1 h2")
}

// expectLocked expects a run to have used the environment of the lock.
func (s *story) expectLocked(run string) {
	s.t.Helper()
	if got := api[struct{ Lock string }](s.team, "runs/"+run, "").Lock; got != s.lock {
		s.t.Errorf("expected the run %s to have the lock %s, got %q", run, s.lock, got)
	}
}

// newestRequest returns the latest request of a requester that is not a check.
func (s *story) newestRequest(by string) request {
	s.t.Helper()
	for _, q := range list[request](s.team, "requests?requested_by="+by) {
		if !q.Options.Check {
			return q
		}
	}
	s.t.Fatalf("expected a request by %s", by)
	return request{}
}

// undoMotd restores a message that only the host's undo data has: the project has moved on.
func (s *story) undoMotd(host string) {
	s.run(s.remote(s.ana, "undo", s.motdRun, "--limit", host, "--yes"))
	s.want.Requests[s.newestRequest("ana").ID] = "motd by ana: finished"
	s.want.Motd[host] = "Monday"
	s.status("motd", "pending_changes", host)
	s.want.Held = append(s.want.Held, "motd on "+host)
}

func (s *story) enroll() {
	const subject = "Configure new hosts"
	s.push(subject, map[string]string{"volant.yml": jobs + "    inventory: [hosts, volant.enrolled]\n    converge: true\n    remediate: {grace: 0s}\n"})
	_, wait := s.rollOut()
	wait(0)

	s.installCurl("h3")
	out := s.run(s.volant("agent", "enroll", "--server-dir", s.data, "--job", "shop/site", "--name", "h*", "--wait"))
	command := regexp.MustCompile(`(?m)^s=.*--wait$`).FindString(out)
	s.lab.Want(s.lab.MustExec("h3", "systemctl stop ssh && "+command), 0, 0, "This host is enrolled as h3", "This host is configured by shop/site.")
	q := s.newestRequest("convergence")
	s.expectLocked(q.Run)
	s.want.Requests[q.ID] = "site by convergence: finished"
	s.status("site", "in_sync", "h3")
	s.want.Enrolled, s.want.Watched = []string{"h3"}, []string{"h1", "h2", "h3"}
	s.configured(4, lockedAt, "h3")
	s.released(subject, "h1 h2 h3")
}

func (s *story) goodRollout(subject string, n int) {
	s.push(subject, workers(n))
	id, wait := s.rollOut(fmt.Sprint("+workers=", n))
	wait(0, "Canary (1 host): succeeded.", "Remaining hosts (2 hosts): succeeded.", "Gate error rate: passed.", "Hosts: 0 ok, 3 changed, 0 failed, 0 unreachable.\n")
	s.want.Pipelines[id] = "succeeded"
	s.configured(n, lockedAt, "h1", "h2", "h3")
	s.released(subject, "h1 h2 h3")
}

func (s *story) badRollout() {
	const startOfService = "systemctl show --property InvocationID shop"
	before := map[string]string{}
	for host := range s.addresses {
		before[host] = s.lab.MustExec(host, startOfService)
	}
	s.push("Save memory", workers(0))
	id, wait := s.rollOut("+workers=0")
	wait(2, "h1 has the value 1, above the maximum of 0.01.", "Undo of Canary (1 host): succeeded.", "All changes were undone.")
	s.run(s.remote(s.ana, "pipeline", "show", fmt.Sprint(id)), "0 unreachable. Now 1 undone, 2 not started.")
	for host := range s.addresses {
		if restarted := s.lab.MustExec(host, startOfService) != before[host]; restarted != (host == "h1") {
			s.t.Errorf("expected only the service of the canary to be restarted; %s: %t", host, restarted)
		}
	}
	s.want.Requests[id], s.want.Pipelines[id] = "site by ana, approved by ben: undone", "undone"
	s.want.Revisions["Save memory"] = "rejected"
	s.want.Held = append(s.want.Held, "site on h1")
	s.status("site", "in_sync", "h1")       // the check after the undo has the released revision
	s.status("site", "in_sync", "h2", "h3") // the rollout has not reached them
}

// revert ends the hold, and releases a revision that changes no host.
func (s *story) revert() {
	s.push("Restore the workers", workers(8))
	_, wait := s.rollOut()
	wait(0)
	s.want.Held = []string{"motd on h1"}
	s.status("site", "in_sync", "h1", "h2", "h3")
	s.released("Restore the workers", "h1 h2 h3")
}

// editAndRepair changes what a host serves. The repair needs the job's approval.
func (s *story) editAndRepair(host string) {
	s.lab.MustExec(host, "echo workers=64 > /etc/shop.conf && systemctl restart shop")
	if got := s.served(host); got != "workers=64" {
		s.t.Fatalf("expected %s to serve the edit, got %q", host, got)
	}
	s.until(func() string { return s.wrongPage("/hosts/"+host, "Drifted", "Configure the shop", "-workers=64") })
	q := s.awaitEnd(s.approve("-workers=64", "+workers=8"))
	s.expectLocked(q.Run)
	s.want.Requests[q.ID] = "site by remediation, approved by ben: finished"
}

func (s *story) restore() {
	backup := []string{filepath.Join(s.lab.Home, "volant.age"), "--passphrase-file", s.write(s.lab.Home, "passphrase", "nine red umbrellas")}
	s.run(s.volant(append([]string{"serve", "backup", "--dir", s.data}, backup...)...), "Backup written")
	s.server.Stop(syscall.SIGTERM)
	s.postgres.Stop(s.t)
	s.must(os.RemoveAll(s.data))
	s.must(os.RemoveAll(s.home))

	lost := s.database
	s.newMachine()
	s.run(s.volant(append([]string{"serve", "restore", "--dir", s.data}, backup...)...), "Data directory restored")
	s.write(s.data, "server.yml", strings.Replace(s.read(filepath.Join(s.data, "server.yml")), lost, s.database, 1))
	export := filepath.Join(s.data, "export.db")
	s.run(s.volant("serve", "import", export, "--dir", s.data), "Import complete")
	s.must(os.Remove(export))
	s.run(s.volant("serve", "confirm-users", "--dir", s.data), "work again")
	s.serve()

	environment := lock.EnvironmentDir(filepath.Join(s.data, "projects", "shop", "environments"), s.lock)
	testwait.Within(s.t, patience, "the environment of the lock to be built again", func() bool { return lock.Installed(environment) })
	s.until(func() string {
		projects := s.send(s.ana, "/api/v2/projects", "").Body
		return lacks("the projects", projects, `"job":"motd","kind":"restore"`, `"job":"site","kind":"restore"`)
	})
	s.run(s.volant("serve", "secret", "list", "--dir", s.data), "deploy: shop", "license: shop")
	harness.ServerLogin(s.t, &http.Client{}, s.server.URL+"/login", "ben") // with the password
	for _, job := range []string{"motd", "site"} {
		if r := s.send(s.ben, "/api/v2/jobs/shop/"+job+"/release/confirm", "{}"); r.Status >= http.StatusBadRequest {
			s.t.Fatalf("expected the release of %s to await confirmation, got %d: %s", job, r.Status, r.Body)
		}
	}
	s.awaitProject()
	s.status("motd", "unknown", "h2") // its last run is older than the restore, and nothing checks this job
}
