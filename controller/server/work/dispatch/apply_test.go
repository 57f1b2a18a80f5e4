package dispatch_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/queue"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

// planned returns a request whose plan has ended with a report.
func planned(t *testing.T, report plan.Report) (*worktest.Server, *model.Request) {
	t.Helper()
	e, ana, _ := worktest.InDirectory(t, plannedJob)
	q := worktest.Ask(ana, t, e, model.Options{Limit: "web", Answers: map[string]string{"token": "hunter22"}})
	check := plans(e, t)[1]
	report.Hosts = []string{"web1", "web2"}
	lines, _ := sample.Plan(report)
	run, err := sample.Write(string(e.History.Records()), sample.Run{Job: "infra/site", Request: check.ID, Check: true, Hosts: report.Hosts, Lines: lines})
	must(t, err, e.Requests.Apply(ana, check, queue.Start, func(next *model.Request) { next.Run = run }), e.Requests.Apply(ana, check, queue.Finish, func(*model.Request) {}))
	plans(e, t)
	return e, e.StateOf(t, q.ID)
}

func TestPlanDecidesWhetherApprovalIsNeeded(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		change, failure := []plan.Entry{{Class: plan.ClassChange, Hosts: []string{"web1"}}}, []plan.Failure{{Hosts: []string{"web2"}, Message: "no route"}}
		for _, c := range []struct {
			report plan.Report
			state  model.RequestState
			text   string
		}{
			{plan.Report{}, model.RequestFinished, ""},
			{plan.Report{Failures: failure}, model.RequestFailed, "web2: no route"},
			{plan.Report{Entries: change, Failures: failure}, model.RequestAwaitingApproval, ""},
		} {
			e, q := planned(t, c.report)
			if _, err := e.Requests.PlanOf(t.Context(), e.Expect(t, q.ID, c.state, c.text)); err != nil {
				t.Errorf("%s: want its plan, got %v", c.state, err)
			}
		}
	})
}

func TestApprovedRunAppliesItsPlan(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, q := planned(t, plan.Report{Entries: []plan.Entry{{Class: plan.ClassChange, Hosts: []string{"web1"}}}})
		ctx, ben := t.Context(), worktest.As(t, "ben")
		if err := e.Requests.Approve(ben, q.ID, q.WithoutPlan().Digest(), nil); err == nil {
			t.Error("want a digest from before the plan to be refused")
		}
		must(t, e.Requests.Approve(ben, q.ID, q.Digest(), nil))

		must(t, e.History.Clean(ctx, record.Keep{}, time.Now().Add(time.Hour)))
		if err := e.History.Forget(ctx, q.Options.Plan.Run); !errors.Is(err, runindex.ErrPlanNeeded) {
			t.Errorf("want the record of the plan kept, got %v", err)
		}
		spec, p, err := e.Requests.Admit(ctx, e.StateOf(t, q.ID))
		must(t, err)
		for _, c := range []struct{ hosts, held, limit string }{{"", "", ""}, {"", "web1", "web2"}, {"web2 db1", "", "web2"}} {
			spec.Options.Hosts, spec.Options.Held = nil, strings.Fields(c.held)
			if c.hosts != "" {
				spec.Options.Hosts = strings.Fields(c.hosts)
			}
			cmd, files, err := e.Executor.Command(ctx, spec, p, e.Requests.Unseal(q))
			must(t, err, files.Close())
			if i := slices.Index(cmd.Args, "--limit"); cmd.Args[1] != "apply" || (i < 0) != (c.limit == "") || (i > 0 && cmd.Args[i+1] != c.limit) {
				t.Errorf("%+v: got %q", c, cmd.Args)
			}
		}
		spec.Options.Plan = &model.PlanRef{Run: q.Options.Plan.Run, Digest: "another"}
		if _, _, err := e.Executor.Command(ctx, spec, p, e.Requests.Unseal(q)); err == nil || !strings.Contains(err.Error(), "has changed") {
			t.Errorf("want another plan than the approved one to be refused, got %v", err)
		}
	})
}

func TestPushSupersedesPlannedPush(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, _, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml, plan: true, push: main}\n")
		push := func() {
			must(t, e.Requests.SubmitPush(t.Context(), "infra", "main", func(*store.Tx) error { return nil }))
		}
		push()
		must(t, e.Queue.Start(t.Context(), e.StateOf(t, 1), nil))
		if !e.Claim(t, 2) {
			t.Fatal("want the plan to start")
		}
		e.Expect(t, 1, model.RequestQueued, "")
		push()
		plans(e, t)
		e.Expect(t, 1, model.RequestCanceled, "Superseded")
		e.Expect(t, 2, model.RequestRunning, "no longer needs")
	})
}
