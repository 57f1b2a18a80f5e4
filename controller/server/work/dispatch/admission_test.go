package dispatch

import (
	"errors"
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/requests"
	"volant/internal/testkit/storetest"
)

func site(keys string) string { return "jobs:\n  site: {playbook: site.yml, " + keys + "}\n" }

func TestStartAppliesWhatChangedWhileQueued(t *testing.T) {
	for name, c := range map[string]struct {
		keys, file, text, sql string
		refusal               string // "" if it starts
	}{
		"approved, playbook edited": {keys: "approve: leads", file: "site.yml", text: "[]", refusal: `since ben approved this run. Request it again. The most recent change is to "site.yml"`},
		"approved, guard removed":   {keys: "approve: leads", file: "volant.yml", text: site(""), refusal: "project has changed"},
		"approved, bytecode":        {keys: "approve: leads", file: "library/__pycache__/m.pyc"},
		"approver demoted":          {keys: "approve: leads", sql: "UPDATE people SET role = 'viewer' WHERE name = 'ben'", refusal: "no longer allowed"},
		"playbook edited":           {file: "site.yml", text: "[]"},
		"limit dropped":             {keys: "limit: web", file: "volant.yml", text: site(""), refusal: "job has changed"},
		"default changed":           {keys: "prompts: {a: {default: x}}", file: "volant.yml", text: site("prompts: {a: {default: z}}"), refusal: "job has changed"},
		"approval added":            {file: "volant.yml", text: site("approve: leads"), refusal: "now requires approval"},
		"check added":               {file: "volant.yml", text: site("check: true"), refusal: "restricted to check mode"},
		"job removed":               {file: "volant.yml", text: "jobs: {other: {playbook: site.yml}}", refusal: "no job infra/site"},
		"requester demoted":         {sql: "UPDATE people SET role = 'viewer'", refusal: "requires the role operator"},
		"requester removed":         {sql: "UPDATE people SET removed = 1", refusal: "no longer has access"},
		"spec forged":               {sql: "UPDATE requests SET spec = replace(spec, 'site.yml', '/tmp/own.yml')", refusal: "job has changed"},
	} {
		t.Run(name, func(t *testing.T) {
			storetest.Simulate(t, func(t *testing.T) {
				e, ana, _ := inDirectory(t, site(c.keys))
				e.edit(t, "library/m.py", "")
				q := ask(ana, t, e, model.Options{})
				if q.State == model.RequestAwaitingApproval {
					must(t, e.Requests.Approve(as(t, "ben"), q.ID, q.Digest()))
				}
				if c.sql != "" {
					storetest.Exec(t, e.DB, c.sql)
				} else {
					e.edit(t, c.file, c.text)
				}
				steps(t, e)
				if c.refusal == "" {
					e.expect(t, q.ID, model.RequestRunning, "")
				} else if got := e.expect(t, q.ID, model.RequestFailed, c.refusal); got.Cause != model.CauseNotAdmitted {
					t.Errorf("expected the cause not_admitted, got %q", got.Cause)
				}
			})
		})
	}
}

func TestRepeatedApprovalRequiresTheSameDigest(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := inDirectory(t, site("approve: leads"))
		q, ben := ask(ana, t, e, model.Options{}), as(t, "ben")
		must(t, e.Requests.Approve(ben, q.ID, q.Digest()), e.Requests.Approve(ben, q.ID, q.Digest()))
		if err := e.Requests.Approve(ben, q.ID, strings.Repeat("0", 64)); !errors.Is(err, requests.ErrDecided) {
			t.Errorf("expected a repetition with another digest to fail, got %v", err)
		}
	})
}

func TestApproveAndReject(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := inDirectory(t, site("approve: leads"))
		q, ben := ask(ana, t, e, model.Options{}), as(t, "ben")
		if err := e.Requests.Approve(ben, q.ID, strings.Repeat("0", 64)); err == nil {
			t.Error("expected an approval of another digest to fail")
		}
		if err := e.Requests.Reject(as(t, "carla"), q.ID, ""); !errors.As(err, new(model.ForbiddenError)) {
			t.Errorf("expected only the group to reject, got %v", err)
		}
		must(t, e.Requests.Reject(ben, q.ID, "not on a Saturday"))
		if err := e.Requests.Approve(ben, q.ID, ""); !errors.Is(err, requests.ErrDecided) {
			t.Errorf("expected a rejection to be final, got %v", err)
		}
		e.expect(t, q.ID, model.RequestCanceled, "Rejected by ben. not on a Saturday")
		for _, reason := range []string{"", " \t", "\u200b\x00"} {
			if _, err := e.Requests.Submit(as(t, "carla"), "infra", "site", model.Options{Force: true}, reason); err == nil {
				t.Errorf("expected %q not to count as a reason", reason)
			}
		}
	})
}

func TestSecretsAreNotStoredOrShown(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := inDirectory(t, site("vars: {db: {password: wardrobe}}, prompts: {pin: {type: secret}, version: {}, zone: {default: 7}}"))
		q := e.stateOf(t, ask(ana, t, e, model.Options{Answers: map[string]string{"pin": "wardrobe", "version": "1.2"}}).ID)
		stored := storetest.Value[string](t, e.DB, "SELECT spec || sealed FROM requests")
		if want := `pin="********" version="1.2" zone="7"`; requests.AuditDetail(q) != want || strings.Contains(stored, "wardrobe") {
			t.Errorf("expected %s and no stored secret, got %s and %s", want, requests.AuditDetail(q), stored)
		}
		spec, project, err := e.Requests.Admit(ana, q)
		must(t, err)
		if _, files, err := e.Executor.Command(ana, spec, project, e.Requests.Unseal(q)); err != nil || strings.Count(files.Texts[0], "wardrobe") != 2 {
			t.Errorf("expected the run to get both secrets: %v", err)
		}
		if !e.DB.Shared() {
			restarted, err := NewServices(e.Env)
			must(t, err)
			steps(t, restarted)
			e.expect(t, q.ID, model.RequestFailed, "The server restarted")
		}
	})
}

func TestMigratedRequestsRunUnderTheCurrentRules(t *testing.T) {
	for name, c := range map[string]struct {
		keys, state, who, approver string
		edit                       bool
		want                       model.RequestState
	}{
		"queued":             {"", "waiting", "ana", "", true, model.RequestRunning},
		"scheduled":          {"", "waiting", "schedule", "", true, model.RequestRunning},
		"removed namesake":   {"", "waiting", "push", "", false, model.RequestFailed},
		"guarded since":      {"approve: leads", "waiting", "ana", "", false, model.RequestFailed},
		"awaiting":           {"approve: leads", "asked", "ana", "", false, model.RequestRunning},
		"approved":           {"approve: leads", "waiting", "ana", "ben", false, model.RequestRunning},
		"approved then edit": {"approve: leads", "waiting", "ana", "ben", true, model.RequestFailed},
		"approved by self":   {"approve: leads", "waiting", "ben", "ben", false, model.RequestFailed},
	} {
		t.Run(name, func(t *testing.T) {
			storetest.Simulate(t, func(t *testing.T) {
				e, _, _ := inDirectory(t, site(c.keys))
				storetest.Exec(t, e.DB, "INSERT INTO people (name, role, password, made, removed) VALUES ('push', 'operator', '', 0, 1)")

				// The migration leaves a request of 0.2.0 without definition and content.
				migrated := &model.Request{State: model.RequestState(c.state), Approver: c.approver, Requested: e.Now(), AwaitingSince: e.Now(), Attempt: 1}
				migrated.RunSpec = model.RunSpec{
					Project: "infra", Job: "site", Options: model.Options{Hosts: []string{"web1"}}, Requester: model.Requester{Kind: model.ByUser, Name: c.who},
				}
				if c.who == "schedule" {
					migrated.Requester = model.Trigger(model.BySchedule)
				}
				must(t, e.DB.Update(t.Context(), func(tx *store.Tx) error { return tx.AddRequest(t.Context(), migrated) }))
				must(t, e.Requests.CompleteSpecs(t.Context()))

				must(t, e.Requests.SetPause(as(t, "carla"), true, "upgrade"))
				steps(t, e)
				if c.state == "asked" {
					must(t, e.Requests.Approve(as(t, "ben"), 1, e.stateOf(t, 1).Digest()))
				}
				if c.edit {
					e.edit(t, "site.yml", "[]")
				}
				must(t, e.Requests.SetPause(as(t, "carla"), false, ""))
				steps(t, e)
				if q := e.expect(t, 1, c.want, ""); q.Options.Where() != "web1" || (c.want == model.RequestRunning && q.Definition == nil) {
					t.Errorf("expected a spec with the host, got %+v", q.RunSpec)
				}
			})
		})
	}
}

func TestAnswersSealedByEarlierReleasesOpen(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, _, _ := inDirectory(t, site(""))
		q := &model.Request{RunSpec: model.RunSpec{Project: "infra", Job: "site", Definition: &model.Definition{}, Options: model.Options{Hosts: []string{"web1"}}}}
		for label, opens := range map[string]bool{
			`answers ["infra" "site" "" "" ""] ["web1"]`:    true, // 0.2.0 and this release
			`answers ["infra" "site" "all" "" ""] ["web1"]`: true, // 0.3.0 to 0.5.0
			`answers ["infra" "site" "all" "" ""] ["web2"]`: false,
			`answers ["infra" "site" "web" "" ""] ["web1"]`: false,
		} {
			var err error
			q.Sealed, err = e.Requests.Sealer.Seal(label, map[string]string{"token": "hunter22"})
			must(t, err)
			if got := e.Requests.Unseal(q); (got["token"] == "hunter22") != opens {
				t.Errorf("%s: expected the answers to open: %t, got %v", label, opens, got)
			}
		}
	})
}

func TestSpecWithAnUnknownOptionDoesNotRun(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := inDirectory(t, site(""))
		q := ask(ana, t, e, model.Options{Hosts: []string{"web"}, Check: true})
		storetest.Exec(t, e.DB, `UPDATE requests SET spec = replace(spec, '"options":{', '"options":{"future":["motd"],')`)
		steps(t, e)
		if why, err := e.Requests.Waits(ana, e.expect(t, q.ID, model.RequestQueued, "")); err != nil || !strings.Contains(why, "newer release") {
			t.Errorf("expected a spec with an unknown option to wait, got %q, %v", why, err)
		}
	})
}

func TestOutdatedRequestDoesNotClaimToAwaitAnApprover(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml, approve: leads}\n")
		e.Settings.Groups["leads"] = []string{"ana", "ben"}
		q := ask(ana, t, e, model.Options{})
		for _, want := range []string{"another member of the team leads: ben", "Request it again"} {
			if why, err := e.Requests.Waits(ana, e.stateOf(t, q.ID)); err != nil || !strings.Contains(why, want) {
				t.Errorf("Waits returned %q, %v; want %q", why, err, want)
			}
			e.edit(t, "site.yml", "- hosts: web\n")
		}
	})
}
