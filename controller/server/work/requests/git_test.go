package requests_test

import (
	"strings"
	"testing"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestPushWaitsForItsWindowAndMergesOnlyWithPushes(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		const keys = `push: main, windows: ["sat 03:00-05:00 UTC"]`
		e, ana, now, push := worktest.InGit(t, keys)
		worktest.Ask(ana, t, e, model.Options{Check: true})
		push(keys)
		last := push(keys)
		e.Expect(t, 1, model.RequestQueued, "")
		e.Expect(t, 2, model.RequestCanceled, "Superseded by request 3")
		must(t, e.Queue.Cancel(ana, 1))
		worktest.Step(t, e)
		e.Expect(t, 3, model.RequestQueued, "")
		*now = now.Add(time.Hour)
		worktest.Step(t, e)
		if q := e.Expect(t, 3, model.RequestRunning, ""); q.Content.Commit != last || q.Requester.Kind != model.ByPush {
			t.Errorf("expected a push run of %s, got %+v", last, q.RunSpec)
		}
	})
}

func TestOlderPushDoesNotRunAfterNewerOne(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, _, _, push := worktest.InGit(t, "push: main")
		push(`push: main, limit: web, windows: ["sun 03:00-05:00 UTC"]`)
		push("push: main, limit: db")
		e.Expect(t, 1, model.RequestQueued, "")
		worktest.Step(t, e)
		e.Expect(t, 1, model.RequestCanceled, "Superseded by request 2")
		e.Expect(t, 2, model.RequestRunning, "")
	})
}

func TestRefusedPushIsStored(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, _, _, push := worktest.InGit(t, "push: main")
		commit := push("push: main, prompts: {version: {required: true}}")
		if q := e.Expect(t, 1, model.RequestFailed, "version: a value is required"); q.Cause != model.CauseNotAdmitted || q.Content.Commit != commit {
			t.Errorf("expected the cause and the commit, got %+v", q)
		}
	})
}

func TestUserRunsTheRequestedCommitAndScheduleTheNewest(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _, push := worktest.InGit(t, "limit: web")
		user := worktest.Ask(ana, t, e, model.Options{})
		worktest.SubmitScheduled(t, e, model.ScheduledRun{})
		newest := push("limit: db")
		for id, want := range map[int64][2]string{1: {user.Content.Commit, "web"}, 2: {newest, "db"}} {
			spec, project, err := e.Requests.Admit(ana, e.StateOf(t, id))
			must(t, err)
			cmd, _, err := e.Executor.Command(ana, spec, project, nil)
			must(t, err)
			if !strings.HasSuffix(cmd.Dir, want[0]) || !strings.HasSuffix(cmd.String(), "--limit "+want[1]) {
				t.Errorf("request %d: got %s in %s, want %v", id, cmd, cmd.Dir, want)
			}
		}
		push("limit: db, approve: leads")
		worktest.Step(t, e)
		e.Expect(t, 1, model.RequestFailed, "now requires approval")
		e.Expect(t, 2, model.RequestFailed, "now requires approval")
	})
}

func TestApprovalIsForOneCommit(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _, push := worktest.InGit(t, "approve: leads")
		approved, late := worktest.Ask(ana, t, e, model.Options{}), worktest.Ask(ana, t, e, model.Options{})
		must(t, e.Requests.Approve(worktest.As(t, "ben"), approved.ID, approved.Digest(), nil))
		worktest.SubmitScheduled(t, e, model.ScheduledRun{})
		push("approve: leads")
		if err := e.Requests.Approve(worktest.As(t, "ben"), late.ID, "", nil); err == nil || !strings.Contains(err.Error(), "has changed") {
			t.Errorf("expected the approval of an old commit to fail, got %v", err)
		}
		worktest.Step(t, e)
		e.Expect(t, approved.ID, model.RequestFailed, "project has changed since ben approved")
		worktest.SubmitScheduled(t, e, model.ScheduledRun{})
		e.Expect(t, 3, model.RequestCanceled, "Superseded by request 4")
	})
}

func TestPlanTokenCannotCheckTheCommitBeforeABrokenOne(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _, push := worktest.InGit(t, "")
		ci := auth.With(t.Context(), &model.User{Name: "ana", Role: model.Operator, Scope: model.ScopePlan})
		check := model.Options{Check: true}

		push("limit: [")
		if _, err := e.Requests.Submit(ci, "infra", "site", check, ""); err == nil || !strings.Contains(err.Error(), "could not be updated") {
			t.Errorf("expected a refusal, got %v", err)
		}
		q := worktest.Ask(ana, t, e, check)
		for advice, rights := range map[string]model.ProjectRights{
			"see volant status":                          {Project: model.RightView},
			"ask someone who may view the whole project": {Jobs: map[string]model.Rights{"site": model.RightView}},
		} {
			user := model.WithPermissions(ana, &model.Permissions{Projects: map[string]model.ProjectRights{"infra": rights}})
			if warnings, err := e.Requests.Rollbacks().Warnings(user, q); len(warnings) != 1 || !strings.Contains(warnings[0], advice) {
				t.Errorf("expected a warning with %q, got %q and %v", advice, warnings, err)
			}
		}
		push("")
		worktest.Ask(ci, t, e, check)
	})
}
