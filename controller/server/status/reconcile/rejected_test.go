package reconcile_test

import (
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/reconcile"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestRejectedRevisionStaysFailedAndIsNotCaughtUp(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, id := worktest.FailedGate(t)
		must(t, r.Rollouts.Act(worktest.As(t, "carla"), id, model.PipelineCancel, ""))
		_, err := r.Requests.Submit(worktest.As(t, "carla"), "infra", "site", worktest.CheckOnly, "")
		must(t, err)
		r.Record(r.Running(), []string{"web1", "web2"}, nil)
		r.ExpectStatus(t, model.HostFailed)
		r.ExpectRevisions("after a check", "rejected [web1 web2]")

		run := model.ScheduledRun{Project: "infra", Job: "site", Hosts: []string{"web4"}}
		if _, err := r.Reconciler.RequestCatchUp(t.Context(), run); !strings.Contains(model.Refusal(err), "revision was rejected") {
			t.Errorf("expected catching up to be refused, got %v", err)
		}
	})
}

func TestCatchUpIsRefusedIfItsRevisionIsRejectedWhileItWaits(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, id := worktest.FailedGate(t)
		q, err := r.Requests.NewRequest(model.RunSpec{Project: "infra", Job: "site", Requester: model.Trigger(model.BySchedule), Options: model.Options{Hosts: []string{"web4"}}}, nil)
		must(t, err, r.DB.Update(t.Context(), func(tx *store.Tx) error { return tx.AddRequest(t.Context(), q) }))
		must(t, r.Rollouts.Act(worktest.As(t, "carla"), id, model.PipelineCancel, ""))
		r.Settle()
		r.Expect(t, q.ID, model.RequestCanceled, "revision was rejected")
	})
}

func TestComparisonRevealsDriftBehindAPendingChange(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		// P is the same commit with other input, as from a dynamic inventory.
		for found, want := range map[string]model.HostStatus{"c.": model.HostDrifted, "..": model.HostPending, "P.": model.HostPending} {
			const keys = "remediate: {grace: 1m, skip_tags: [migrate]}, "
			e, _, now, push := worktest.InGit(t, keys)
			applied := e.Projects.Commit("infra")
			e.RunWith(t, model.Options{}, "cc")
			push(keys + "tags: new")
			e.RunWith(t, worktest.CheckOnly, "P.")
			e.ExpectStatus(t, model.HostPending)
			for _, restarted := range []*reconcile.Service{e.Reconciler, reconcile.New(e.Requests)} {
				_, err := restarted.Pass(t.Context())
				must(t, err)
			}
			open, err := e.DB.OpenRequests(t.Context())
			if len(open) != 1 || !open[0].Options.IsComparison() {
				t.Fatalf("expected one comparison, got %+v, %v", open, err)
			}
			if dir, args := worktest.CommandOf(t, e, open[0].ID); !strings.HasSuffix(dir, applied) || !strings.Contains(args, "--limit web1 --check") {
				t.Errorf("expected a check of the applied commit on web1, got %q in %s", args, dir)
			}
			e.EndWith(t, open[0], found, map[bool]string{true: "2", false: "1"}[found == "P."])
			e.ExpectStatus(t, want)
			if want != model.HostDrifted {
				continue
			}
			e.RunWith(t, worktest.CheckOnly, "P.")
			e.ExpectStatus(t, model.HostDrifted)
			q, _ := e.Remediate(t, now)
			if dir, args := worktest.CommandOf(t, e, q.ID); !strings.HasSuffix(dir, applied) || !strings.Contains(args, "--skip-tags migrate") {
				t.Errorf("expected a repair with the applied commit and without migrations, got %q in %s", args, dir)
			}
			e.EndWith(t, q, "c.", "1")
			e.ExpectStatus(t, model.HostPending)
		}
	})
}

func TestHostsAreNotConvergedDuringOrRightAfterTheUndoOfARollback(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		r.Release("1")
		r.Release("2")
		r.RollBack("")
		run := r.Record(r.Running(), worktest.BothHosts, nil)
		expectPending := func(why string) {
			t.Helper()
			rows, err := r.History.Convergences(r.Ana, "infra", "site", "web1")
			if len(rows) != 1 || rows[0].State != model.ConvergencePending || !strings.Contains(rows[0].Why, why) {
				t.Errorf("expected web1 to be pending because of %q, got %+v, %v", why, rows, err)
			}
		}

		_, err := r.Requests.Undo(r.Ana, model.Options{Undo: &model.Undo{Run: run}}, "")
		must(t, err)
		undo := r.Running()
		must(t, r.History.Add(t.Context(), run)) // as another server may do
		r.ExpectHostStatus("web1", model.HostUnknown)
		r.Reconcile(t)
		r.ExpectHostStatus("web2", model.HostUnknown)
		converged := model.Convergence{Project: "infra", Job: "site", Host: "web1", State: model.ConvergenceDone}
		must(t, r.DB.Update(r.Ana, func(tx *store.Tx) error { return tx.SaveConvergence(r.Ana, converged) }))
		expectPending("An undo is in progress")

		*r.Clock = r.Clock.Add(time.Second)
		results := []record.Line{
			&record.Undone{Run: run, Host: "web1", State: record.HostUndone},
			&record.Undone{Run: run, Host: "web2", State: record.HostLeftAlone},
		}
		id, err := sample.Write(string(r.History.Records()), sample.Run{
			Command: "undo", Begun: *r.Clock, Job: undo.FullName(), Request: undo.ID, Hosts: worktest.BothHosts, Lines: results,
		})
		must(t, err, r.History.Add(t.Context(), id))
		expectPending("rejected revision")
		r.Settle()
		r.Reconcile(t)
		r.ExpectHostStatus("web2", model.HostInSync)
	})
}
