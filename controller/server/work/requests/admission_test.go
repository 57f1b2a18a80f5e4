package requests_test

import (
	"errors"
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/dispatch"
	"volant/controller/server/work/requests"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestStartAppliesWhatChangedWhileQueued(t *testing.T) {
	for name, c := range map[string]struct {
		keys, file, text, sql string
		refusal               string // "" if it starts
	}{
		"approved, playbook edited": {keys: "approve: leads", file: "site.yml", text: "[]", refusal: `since ben approved this run. Request it again. The most recent change is to "site.yml"`},
		"approved, guard removed":   {keys: "approve: leads", file: "volant.yml", text: worktest.SiteJob(""), refusal: "project has changed"},
		"approved, bytecode":        {keys: "approve: leads", file: "library/__pycache__/m.pyc"},
		"approver demoted":          {keys: "approve: leads", sql: "UPDATE people SET role = 'viewer' WHERE name = 'ben'", refusal: "no longer allowed"},
		"playbook edited":           {file: "site.yml", text: "[]"},
		"limit dropped":             {keys: "limit: web", file: "volant.yml", text: worktest.SiteJob(""), refusal: "job has changed"},
		"default changed":           {keys: "prompts: {a: {default: x}}", file: "volant.yml", text: worktest.SiteJob("prompts: {a: {default: z}}"), refusal: "job has changed"},
		"approval added":            {file: "volant.yml", text: worktest.SiteJob("approve: leads"), refusal: "now requires approval"},
		"check added":               {file: "volant.yml", text: worktest.SiteJob("check: true"), refusal: "restricted to check mode"},
		"job removed":               {file: "volant.yml", text: "jobs: {other: {playbook: site.yml}}", refusal: "no job infra/site"},
		"requester demoted":         {sql: "UPDATE people SET role = 'viewer'", refusal: "requires the role operator"},
		"requester removed":         {sql: "UPDATE people SET removed = 1", refusal: "no longer has access"},
		"spec forged":               {sql: "UPDATE requests SET spec = replace(spec, 'site.yml', '/tmp/own.yml')", refusal: "job has changed"},
	} {
		t.Run(name, func(t *testing.T) {
			storetest.Simulate(t, func(t *testing.T) {
				e, ana, _ := worktest.InDirectory(t, worktest.SiteJob(c.keys))
				e.Edit(t, "library/m.py", "")
				q := worktest.Ask(ana, t, e, model.Options{})
				if q.State == model.RequestAwaitingApproval {
					must(t, e.Requests.Approve(worktest.As(t, "ben"), q.ID, q.Digest(), nil))
				}
				if c.sql != "" {
					storetest.Exec(t, e.DB, c.sql)
				} else {
					e.Edit(t, c.file, c.text)
				}
				worktest.Step(t, e)
				if c.refusal == "" {
					e.Expect(t, q.ID, model.RequestRunning, "")
				} else if got := e.Expect(t, q.ID, model.RequestFailed, c.refusal); got.Cause != model.CauseNotAdmitted {
					t.Errorf("expected the cause not_admitted, got %q", got.Cause)
				}
			})
		})
	}
}

func TestRepeatedApprovalRequiresTheSameDigest(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := worktest.InDirectory(t, worktest.SiteJob("approve: leads"))
		q, ben := worktest.Ask(ana, t, e, model.Options{}), worktest.As(t, "ben")
		must(t, e.Requests.Approve(ben, q.ID, q.Digest(), nil), e.Requests.Approve(ben, q.ID, q.Digest(), nil))
		if err := e.Requests.Approve(ben, q.ID, strings.Repeat("0", 64), nil); !errors.Is(err, requests.ErrDecided) {
			t.Errorf("expected a repetition with another digest to fail, got %v", err)
		}
	})
}

func TestApproveAndReject(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := worktest.InDirectory(t, worktest.SiteJob("approve: leads"))
		q, ben := worktest.Ask(ana, t, e, model.Options{}), worktest.As(t, "ben")
		if err := e.Requests.Approve(ben, q.ID, strings.Repeat("0", 64), nil); err == nil {
			t.Error("expected an approval of another digest to fail")
		}
		if err := e.Requests.Reject(worktest.As(t, "carla"), q.ID, ""); !errors.As(err, new(model.ForbiddenError)) {
			t.Errorf("expected only the group to reject, got %v", err)
		}
		must(t, e.Requests.Reject(ben, q.ID, "not on a Saturday"))
		if err := e.Requests.Approve(ben, q.ID, "", nil); !errors.Is(err, requests.ErrDecided) {
			t.Errorf("expected a rejection to be final, got %v", err)
		}
		e.Expect(t, q.ID, model.RequestCanceled, "Rejected by ben. not on a Saturday")
		for _, reason := range []string{"", " \t", "\u200b\x00"} {
			if _, err := e.Requests.Submit(worktest.As(t, "carla"), "infra", "site", model.Options{Force: true}, reason); err == nil {
				t.Errorf("expected %q not to count as a reason", reason)
			}
		}
	})
}

func TestSecretsAreNotStoredOrShown(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := worktest.InDirectory(t, worktest.SiteJob("vars: {db: {password: wardrobe}}, prompts: {pin: {type: secret}, version: {}, zone: {default: 7}}"))
		q := e.StateOf(t, worktest.Ask(ana, t, e, model.Options{Answers: map[string]string{"pin": "wardrobe", "version": "1.2"}}).ID)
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
			restarted, err := dispatch.NewServices(e.Env)
			must(t, err)
			worktest.Step(t, &worktest.Server{Services: restarted})
			e.Expect(t, q.ID, model.RequestFailed, "The server restarted")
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
				e, _, _ := worktest.InDirectory(t, worktest.SiteJob(c.keys))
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

				must(t, e.Requests.SetPause(worktest.As(t, "carla"), true, "upgrade"))
				worktest.Step(t, e)
				if c.state == "asked" {
					must(t, e.Requests.Approve(worktest.As(t, "ben"), 1, e.StateOf(t, 1).Digest(), nil))
				}
				if c.edit {
					e.Edit(t, "site.yml", "[]")
				}
				must(t, e.Requests.SetPause(worktest.As(t, "carla"), false, ""))
				worktest.Step(t, e)
				if q := e.Expect(t, 1, c.want, ""); q.Options.Where() != "web1" || (c.want == model.RequestRunning && q.Definition == nil) {
					t.Errorf("expected a spec with the host, got %+v", q.RunSpec)
				}
			})
		})
	}
}

func TestAnswersSealedByEarlierReleasesOpen(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, _, _ := worktest.InDirectory(t, worktest.SiteJob(""))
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
		e, ana, _ := worktest.InDirectory(t, worktest.SiteJob(""))
		q := worktest.Ask(ana, t, e, model.Options{Hosts: []string{"web"}, Check: true})
		storetest.Exec(t, e.DB, `UPDATE requests SET spec = replace(spec, '"options":{', '"options":{"future":["motd"],')`)
		worktest.Step(t, e)
		if why, err := e.Requests.Waits(ana, e.Expect(t, q.ID, model.RequestQueued, "")); err != nil || !strings.Contains(why, "newer release") {
			t.Errorf("expected a spec with an unknown option to wait, got %q, %v", why, err)
		}
	})
}

func TestOutdatedRequestDoesNotClaimToAwaitAnApprover(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml, approve: leads}\n")
		e.Settings.Groups["leads"] = []string{"ana", "ben"}
		q := worktest.Ask(ana, t, e, model.Options{})
		for _, want := range []string{"another member of the team leads: ben", "Request it again"} {
			if why, err := e.Requests.Waits(ana, e.StateOf(t, q.ID)); err != nil || !strings.Contains(why, want) {
				t.Errorf("Waits returned %q, %v; want %q", why, err, want)
			}
			e.Edit(t, "site.yml", "- hosts: web\n")
		}
	})
}

func TestRequestThatCannotRunCannotBeApproved(t *testing.T) {
	for change, want := range map[string]string{
		"UPDATE people SET role = 'viewer' WHERE name = 'ana'": "requires the role operator",
		"UPDATE people SET removed = 1 WHERE name = 'ana'":     "no longer has access",
	} {
		storetest.Simulate(t, func(t *testing.T) {
			e, ana, _ := worktest.InDirectory(t, worktest.SiteJob("approve: leads"))
			q, ben := worktest.Ask(ana, t, e, model.Options{}), worktest.As(t, "ben")
			if !e.Reviews.AwaitsUser(ben, q) {
				t.Fatal("expected the request to await ben")
			}

			storetest.Exec(t, e.DB, change)
			if e.Reviews.AwaitsUser(ben, q) {
				t.Errorf("after %q, the request still awaits ben", change)
			}
			if err := e.Requests.Approve(ben, q.ID, "", nil); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("after %q: got %v, want a refusal with %q", change, err, want)
			}
			must(t, e.Requests.Reject(ben, q.ID, ""))
		})
	}
}
