package dispatch_test

import (
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/queue"
	"volant/controller/server/work/requests"
	"volant/controller/server/work/runspec"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

const plannedJob = "jobs:\n  site: {playbook: site.yml, plan: true, approve: leads, retry: true, prompts: {token: {type: secret}}}\n"

// plans advances only the plans, and returns the open requests.
func plans(e *worktest.Server, t *testing.T) []*model.Request {
	t.Helper()
	open, err := e.DB.OpenRequests(t.Context())
	must(t, err, e.Queue.AdvancePlans(t.Context(), open))
	open, err = e.DB.OpenRequests(t.Context())
	must(t, err)
	return open
}

func TestRequestGetsOnePlanWithItsOptions(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := worktest.InDirectory(t, plannedJob)
		q := worktest.Ask(ana, t, e, model.Options{
			Hosts: []string{"web1"}, Answers: map[string]string{"token": "hunter22"},
			PlanFor: 7, PlanRequest: 7, Plan: &model.PlanRef{Run: "r"}, Parent: &model.Parent{Pipeline: 7},
		})
		if q.Options.Planned() || q.Options.Parent != nil {
			t.Fatalf("want no options of the server from a requester, got %+v", q.Options)
		}
		onAnotherServer := *q
		plans(e, t)
		must(t, e.Queue.AdvancePlans(t.Context(), []*model.Request{&onAnotherServer}))
		open := plans(e, t)
		if len(open) != 2 {
			t.Fatalf("got %d open requests, want the request and its plan", len(open))
		}
		check := open[1]
		if o := check.Options; o.PlanFor != q.ID || !o.Check || len(o.Hosts) != 1 || check.Content != q.Content || e.Requests.Unseal(check)["token"] != "hunter22" || !runspec.ObeysHolds(o) {
			t.Errorf("want a check with the hosts, content, secrets and holds of the request, got %+v", check)
		}
		ben := worktest.As(t, "ben")
		if err := e.Requests.Approve(ben, q.ID, "", nil); err == nil || !strings.Contains(err.Error(), "not ready") || e.Requests.MayDecide(ben, open[0]) {
			t.Errorf("want no approval before the plan, got %v", err)
		}
	})
}

func TestRequestAndItsPlanEndTogether(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := worktest.InDirectory(t, plannedJob)
		start := func() (request, check int64) {
			q := worktest.Ask(ana, t, e, model.Options{Answers: map[string]string{"token": "hunter22"}})
			return q.ID, plans(e, t)[1].ID
		}
		request, check := start()
		must(t, e.Queue.Cancel(ana, request))
		plans(e, t)
		e.Expect(t, check, model.RequestCanceled, "no longer needs")

		request, check = start()
		must(t, e.Queue.Cancel(ana, check))
		plans(e, t)
		e.Expect(t, request, model.RequestCanceled, "Canceled by ana")

		request, check = start()
		must(t, e.Requests.Apply(ana, e.StateOf(t, check), queue.Refuse, requests.Because(model.CauseStartFailed, "No key.")))
		plans(e, t)
		if q := e.Expect(t, request, model.RequestFailed, "The plan failed: No key."); q.Cause != model.CausePlanFailed {
			t.Errorf("got the cause %s", q.Cause)
		}

		request, check = start()
		if !e.Claim(t, check) {
			t.Fatal("want the plan to start while its request waits")
		}
		must(t, e.Requests.Reject(worktest.As(t, "ben"), request, ""))
		plans(e, t)
		plans(e, t)
		if q := e.StateOf(t, check); q.Interrupts != 1 {
			t.Errorf("got %d interrupts of the running plan, want 1", q.Interrupts)
		}
	})
}

func TestPlanKeyAppliesToWaitingRequests(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		const without, with = "jobs:\n  site: {playbook: site.yml}\n", "jobs:\n  site: {playbook: site.yml, plan: true}\n"
		for _, files := range [][2]string{{without, with}, {with, without}} {
			e, ana, _ := worktest.InDirectory(t, files[0])
			byUser := worktest.Ask(ana, t, e, model.Options{})
			_, err := e.Queue.SubmitScheduled(t.Context(), model.ScheduledRun{Project: "infra", Job: "site"}, func(*store.Tx, int64) error { return nil })
			e.Edit(t, "volant.yml", files[1])
			must(t, err, e.Queue.Start(ana, byUser, nil), e.Queue.Start(ana, e.StateOf(t, byUser.ID+1), nil))
			e.Expect(t, byUser.ID, model.RequestFailed, "Request it again")
			if q := e.Expect(t, byUser.ID+1, model.RequestQueued, ""); q.Options.PlanRequest == 0 || e.Claim(t, q.ID) {
				t.Errorf("want the scheduled run to wait for a plan, got %+v", q.Options)
			}
		}
	})
}

func TestApprovalWithoutPlanIsRefused(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := worktest.InDirectory(t, plannedJob)
		q := worktest.Ask(ana, t, e, model.Options{Answers: map[string]string{"token": "hunter22"}})
		must(t, e.Requests.Apply(ana, q, queue.Approve, func(next *model.Request) { next.Approver = "ben" }), e.Queue.Start(ana, q, nil)) // as 0.2.0 approves
		e.Expect(t, q.ID, model.RequestFailed, "approved without its plan")
	})
}

func TestRetryNeedsNewPlanAndApproval(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := worktest.InDirectory(t, plannedJob)
		q := worktest.Ask(ana, t, e, model.Options{Answers: map[string]string{"token": "hunter22"}})
		q.Options.PlanRequest, q.Options.Plan, q.Approver, q.AwaitingSince = 2, &model.PlanRef{Run: "r"}, "ben", time.Time{}
		q.ApprovedDigest = q.Digest()
		if r := e.Queue.RetryOf(q); !r.NeedsPlan() || r.Options.Planned() || r.State != model.RequestAwaitingApproval || r.Approver+r.ApprovedDigest != "" || r.AwaitingSince.IsZero() {
			t.Errorf("want a retry that awaits a plan and an approval, got %+v", r)
		}
	})
}
