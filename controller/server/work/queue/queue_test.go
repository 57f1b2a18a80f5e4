package queue

import (
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
)

func TestNextForEveryStateAndEvent(t *testing.T) {
	events := []Event{Bind, List, Expire, Approve, Reject, Cancel, Refuse, Start, Spawn, Requeue, Link, Interrupt, Finish, Fail, FailPlan, EmptyPlan, Replan, Abort, Reopen}
	for state, want := range map[model.RequestState]map[Event]model.RequestState{
		"asked":     {Bind: "asked", List: "asked", Expire: "withdrawn", Approve: "waiting", Reject: "withdrawn", Cancel: "withdrawn", FailPlan: "broken", EmptyPlan: "over", Replan: "asked"},
		"waiting":   {Bind: "waiting", List: "waiting", Cancel: "withdrawn", Refuse: "broken", Start: "running", FailPlan: "broken", EmptyPlan: "over", Replan: "asked"},
		"running":   {Spawn: "running", Link: "running", Interrupt: "running", Requeue: "waiting", Finish: "over", Fail: "broken", Abort: "withdrawn"},
		"broken":    {Link: "running", Reopen: "running"},
		"over":      {Reopen: "running"},
		"withdrawn": {Reopen: "running"},
		"unknown":   {},
	} {
		for _, event := range events {
			next, allowed := want[event]
			if !allowed {
				next = state
			}
			if got, ok := Next(state, event); got != next || ok != allowed {
				t.Errorf("%s, %s: got %s, %t; want %s, %t", state, event, got, ok, next, allowed)
			}
		}
	}
}

// admissible returns a queued request of ana with conditions under which it may start.
func admissible() (*model.Request, *Conditions) {
	now := time.Date(2026, 1, 3, 2, 0, 0, 0, time.UTC)
	q := &model.Request{ID: 1, State: model.RequestQueued, Requested: now, RunSpec: model.RunSpec{
		Project: "infra", Job: "site", Definition: &model.Definition{}, Requester: model.Requester{Kind: model.ByUser, Name: "ana"},
	}}
	return q, &Conditions{
		Now: now, Rules: &model.Rules{}, Policy: model.Policy{Teams: map[string]model.Team{"leads": {Users: []string{"ana", "ben", "push"}}, "ops": {Users: []string{"ana"}}}},
		Requester: &model.User{Name: "ana", Role: model.Operator}, Approver: &model.User{Name: "ben", Role: model.Operator},
	}
}

func TestAdmitAppliesRulesAndRights(t *testing.T) {
	type change = func(*model.Request, *Conditions)
	closed := []model.Window{{Zone: time.UTC}}
	other := func(job string, known, shared bool) change {
		return func(_ *model.Request, c *Conditions) {
			c.Running = []Neighbor{{&model.Request{ID: 2, RunSpec: model.RunSpec{Project: "infra", Job: job}}, known, shared}}
		}
	}
	grant := func(team, job string, rights model.Rights) change {
		return func(q *model.Request, c *Conditions) {
			c.Policy.Restricted = map[string][]model.Grant{q.Project: append(c.Policy.Restricted[q.Project], model.Grant{Team: team, Job: job, Rights: rights})}
		}
	}
	changes := map[string]change{
		"may-view": grant("leads", "", model.RightView), "may-run": grant("ops", "", model.RightRun), "may-run-db": grant("ops", "db", model.RightRun),
		"may-run-site": grant("ops", "site", model.RightRun), "may-approve": grant("leads", "", model.RightApprove), "may-adhoc": grant("ops", "", model.RightAdhoc),
		"member":    func(_ *model.Request, c *Conditions) { c.Requester.Role = model.Member },
		"left":      func(_ *model.Request, c *Conditions) { delete(c.Policy.Teams, "ops") },
		"is-others": func(_ *model.Request, c *Conditions) { c.Rules.AdhocGroups = []string{"others"} },

		"new":      func(q *model.Request, _ *Conditions) { q.State = "" },
		"check":    func(q *model.Request, _ *Conditions) { q.Options.Check = true },
		"force":    func(q *model.Request, _ *Conditions) { q.Options.Force = true },
		"adhoc":    func(q *model.Request, _ *Conditions) { q.Options.Command = &model.Command{} },
		"push":     func(q *model.Request, c *Conditions) { q.Requester, c.Requester = model.Trigger(model.ByPush), nil },
		"schedule": func(q *model.Request, c *Conditions) { q.Requester, c.Requester = model.Trigger(model.BySchedule), nil },
		"namesake": func(q *model.Request, _ *Conditions) { q.Requester.Name = "schedule" },
		"approved": func(q *model.Request, _ *Conditions) { q.Approver, q.ApprovedDigest = "ben", q.Digest() },
		"canceled": func(q *model.Request, _ *Conditions) { q.Interrupts = 1 },

		"admin":           func(_ *model.Request, c *Conditions) { c.Requester.Role = model.Administrator },
		"viewer":          func(_ *model.Request, c *Conditions) { c.Requester.Role = model.Viewer },
		"removed":         func(_ *model.Request, c *Conditions) { c.Requester = nil },
		"approver-viewer": func(_ *model.Request, c *Conditions) { c.Approver.Role = model.Viewer },
		"approver-push":   func(_ *model.Request, c *Conditions) { c.Approver.Name = "push" },
		"approver-ana":    func(_ *model.Request, c *Conditions) { c.Approver.Name = "ana" },
		"unconfirmed":     func(_ *model.Request, c *Conditions) { c.Approver.Unconfirmed = true },
		"edited":          func(_ *model.Request, c *Conditions) { c.Content.Directory = "other" },
		"no-job":          func(_ *model.Request, c *Conditions) { c.Rules = nil },
		"paused":          func(_ *model.Request, c *Conditions) { c.Pause = &model.Pause{Since: c.Now.Add(-time.Hour)} },
		"paused-later":    func(_ *model.Request, c *Conditions) { c.Pause = &model.Pause{Since: c.Now} },

		"was-guarded":  func(q *model.Request, _ *Conditions) { q.Rules.Approve = "leads" },
		"is-guarded":   func(_ *model.Request, c *Conditions) { c.Rules.Approve = "leads" },
		"is-for-ops":   func(_ *model.Request, c *Conditions) { c.Rules.Approve = "ops" },
		"is-for-none":  func(_ *model.Request, c *Conditions) { c.Rules.Approve = "none" },
		"was-closed":   func(q *model.Request, _ *Conditions) { q.Rules.Windows = closed },
		"is-closed":    func(_ *model.Request, c *Conditions) { c.Rules.Windows = closed },
		"is-check":     func(_ *model.Request, c *Conditions) { c.Rules.CheckOnly = true },
		"is-strict":    func(_ *model.Request, c *Conditions) { c.Rules.StrictCheck = true },
		"was-parallel": func(q *model.Request, _ *Conditions) { q.Rules.Parallel = true },
		"is-parallel":  func(_ *model.Request, c *Conditions) { c.Rules.Parallel = true },
		"was-ops":      func(q *model.Request, _ *Conditions) { q.Rules.AdhocGroups = []string{"ops"} },
		"is-ops":       func(_ *model.Request, c *Conditions) { c.Rules.AdhocGroups = []string{"ops"} },

		"same-job": other("site", true, true), "same-hosts": other("db", true, true), "other-hosts": other("db", true, false), "first-run": other("db", false, false),
	}
	for want, cases := range map[string][]string{
		"start": {
			"", "new", "edited", "push", "check is-guarded is-closed is-check", "is-strict", "admin force is-closed paused", "schedule was-closed",
			"was-guarded is-guarded approved", "push was-guarded approved approver-push", "adhoc was-ops is-ops same-job", "adhoc admin",
			"other-hosts", "was-parallel is-parallel same-hosts",
			"may-run member", "may-run-site viewer", "may-view admin", "adhoc may-adhoc member", "may-run may-approve was-guarded approved approver-viewer",
		},
		"approve": {"new is-guarded", "new admin force is-guarded is-closed", "new push is-guarded is-closed"},
		"wait": {
			"paused", "check paused", "admin force paused-later", "was-closed", "is-closed", "schedule is-closed", "new push is-closed",
			"same-job", "was-parallel is-parallel same-job", "same-hosts", "first-run", "was-parallel same-hosts", "is-parallel same-hosts",
		},
		"refuse": {
			"viewer", "removed", "namesake removed", "force", "canceled", "no-job", "is-check", "check is-strict", "new is-closed", "new schedule is-closed",
			"is-guarded", "was-guarded", "schedule is-guarded", "admin force is-guarded", "new is-for-none", "adhoc was-ops", "adhoc is-ops",
			"was-guarded approved edited", "was-guarded approved check", "was-guarded approved approver-viewer", "was-guarded approved approver-ana",
			"was-guarded approved unconfirmed", "was-guarded approved is-for-ops",
			"member", "may-view", "may-run-db", "may-run left", "may-approve", "may-adhoc", "may-run force", "adhoc may-run was-ops is-ops", "adhoc may-adhoc is-others",
			"may-run may-view was-guarded approved", "may-run may-approve was-guarded approved is-for-ops",
		},
	} {
		for _, names := range cases {
			q, c := admissible()
			for name := range strings.FieldsSeq(names) {
				changes[name](q, c)
			}
			d, got := Admit(q, *c), "start"
			switch {
			case d.Refusal != "":
				got = "refuse"
			case d.NeedsApproval:
				got = "approve"
			case d.Wait != "":
				got = "wait"
			}
			if got != want {
				t.Errorf("%q: got %+v, want %s", names, d, want)
			}
		}
	}
}

func TestSameRun(t *testing.T) {
	for i, change := range []func(*model.RunSpec){
		func(s *model.RunSpec) { s.Content.Commit, s.Rules.Retry, s.Reason = "other", true, "later" },
		func(s *model.RunSpec) { s.Job = "db" },
		func(s *model.RunSpec) { s.Options.Check = true },
		func(s *model.RunSpec) { s.Options.Limit = "web" },
		func(s *model.RunSpec) { s.Options.Hosts = []string{"web1"} },
		func(s *model.RunSpec) { s.Options.Answers = map[string]string{"a": "b"} },
		func(s *model.RunSpec) { s.Definition = &model.Definition{Tags: []string{"motd"}} },
		func(s *model.RunSpec) { s.Requester.Kind = model.ByPush },
	} {
		q, _ := admissible()
		s := q.RunSpec
		change(&s)
		if SameRun(q.RunSpec, s) != (i == 0) || s.Digest() == q.Digest() {
			t.Errorf("expected another digest, and the same run only for another commit: %s", s.Encode())
		}
	}
}
