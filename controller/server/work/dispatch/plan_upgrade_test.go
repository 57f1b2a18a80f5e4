package dispatch_test

import (
	"strings"
	"testing"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

// planBy ends the run of a plan that a release made, and that would change some hosts.
func planBy(r *worktest.Rig, release string, hosts ...string) {
	r.T.Helper()
	p := &plan.Plan{Salt: []byte{1}, Options: plan.Options{Playbooks: []string{"site.yml"}}, Inputs: plan.Inputs{Release: release}}
	p.Report.Hosts = []string{"web1", "web2"}
	if hosts != nil {
		p.Report.Entries = []plan.Entry{{Class: plan.ClassChange, Task: plan.Task{ID: "1"}, Hosts: hosts}}
	}
	r.Record(r.Running(), p.Report.Hosts, nil, &record.Plan{Data: p.Encode()})
}

func TestUpgradeReplacesThePlanAndItsApproval(t *testing.T) {
	for name, approved := range map[string]bool{"awaiting approval": false, "approved and queued": true} {
		t.Run(name, func(t *testing.T) {
			storetest.Simulate(t, func(t *testing.T) {
				r, _, id := worktest.RollingOut(t, "plan: true, approve: leads")
				ben := worktest.As(t, "ben")
				r.Version = "0.3.0"
				planBy(r, "0.3.0", "web1")
				shown := r.StateOf(t, id).Digest()
				must(t, r.DB.Update(ben, func(tx *store.Tx) error {
					_, err := tx.SetApprovalNotified(ben, id, store.ApprovalClosed)
					return err
				}))
				if approved {
					must(t, r.Requests.Approve(ben, id, shown, nil))
				}
				refused := func(when string) {
					t.Helper()
					for _, digest := range []string{shown, ""} {
						err := r.Requests.Approve(ben, id, digest, nil)
						if err == nil || !strings.Contains(err.Error(), "Volant 0.3.0 made it") {
							t.Fatalf("%s: expected the approval with the digest %q to be refused, got %v", when, digest, err)
						}
					}
				}

				r.Version = "0.4.0"
				if !approved {
					refused("before the first pass")
				}
				r.Settle()
				refused("while the plan is made")
				planBy(r, "0.4.0", "web1", "web2")
				refused("with the new plan")
				q := r.Expect(t, id, model.RequestAwaitingApproval, "")
				due, err := r.DB.UnnotifiedApprovals(ben)
				if err != nil || len(due) != 1 || q.Approver+q.ApprovedDigest != "" {
					t.Errorf("expected no approval and a new notification, got %+v, %v, %v", q, due, err)
				}
				must(t, r.Requests.Approve(ben, id, q.Digest(), nil))
				report, err := r.Requests.PlanOf(ben, r.Running())
				if err != nil || len(report.Changed()) != 2 {
					t.Errorf("expected a run with the new plan, got %+v, %v", report, err)
				}
			})
		})
	}
}

func TestUpgradeDuringAPlanDoesNotTrustNoChanges(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, _, id := worktest.RollingOut(t, "plan: true")
		r.Version = "0.4.0"
		planBy(r, "0.3.0")
		planBy(r, "0.4.0", "web1")
		if q := r.Running(); q.ID != id || q.Options.Plan == nil {
			t.Errorf("expected the request to run with its second plan, got %+v", q)
		}
	})
}

func TestEachReleaseReplacesAPlanOnce(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, _, id := worktest.RollingOut(t, "plan: true")
		r.Version = "0.4.0"
		planBy(r, "0.3.0", "web1")
		planBy(r, "0.3.0", "web1")
		r.Expect(t, id, model.RequestFailed, "made by Volant 0.3.0")
	})
}

func TestUpgradeHaltsARolloutBeforeItsNextWave(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, "rollout: {waves: [1, 100%], on_failure: undo}")
		r.Version = "0.3.0"
		planBy(r, "0.3.0", "web1", "web2")
		r.Running()
		r.Version = "0.4.0"
		const message = "made by Volant 0.3.0, and Volant 0.4.0 cannot apply it"
		if notice := r.Requests.PlanNotice(ana, r.StateOf(t, id)); !strings.Contains(notice, message) {
			t.Errorf("expected a notice while the rollout runs, got %q", notice)
		}
		r.Wave("web1")
		r.Is(id, model.PipelineHalted, message)
		must(t, r.Rollouts.Act(ana, id, model.PipelineResume, ""))
		for _, a := range r.Is(id, model.PipelineHalted, message).Stages[1].Attempts {
			if !a.NotRun {
				t.Errorf("expected the second wave not to run, got %+v", a)
			}
		}
	})
}
