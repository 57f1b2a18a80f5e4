package reconcile_test

import (
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/status/converge"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestAdviceAndWarningsNameTheSafeStepUntilACommitCorrectsTheChange(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		r.Release("1")
		r.Release("2")
		r.RollBack("")
		r.Record(r.Running(), worktest.BothHosts, nil)
		step := "volant rollback infra/site --to " + r.Revisions().Released.ID

		expect := func(when string, o model.Options, wantsAdvice, wantsWarning bool) {
			t.Helper()
			advice, adviceErr := r.Reconciler.Advise(r.Ana, "infra/site", "The secret changed. "+converge.RunToApply)
			rejectedBy, rejectedErr := r.Reconciler.RejectedBy(r.Ana, "infra/site")
			draft, err := r.Requests.Draft(r.Ana, "infra", "site", o, "")
			must(t, adviceErr, rejectedErr, err)
			warnings, err := r.Requests.Rollbacks().Warnings(r.Ana, draft)
			must(t, err)
			if strings.Contains(advice, step) != wantsAdvice || strings.Contains(advice, "Do not run the job yet") != wantsAdvice {
				t.Errorf("%s: expected the safe step in place of a run: %t, got %q", when, wantsAdvice, advice)
			}
			if (rejectedBy != 0) != wantsAdvice {
				t.Errorf("%s: expected a rejecting request: %t, got %d", when, wantsAdvice, rejectedBy)
			}
			if jobs, err := r.Reconciler.UnreleasedJobs(r.Ana); err != nil || (len(jobs) == 1 && jobs[0].RejectedBy == rejectedBy) != wantsAdvice {
				t.Errorf("%s: expected Fleet to list the job: %t, got %+v, %v", when, wantsAdvice, jobs, err)
			}
			if strings.Contains(strings.Join(warnings, " "), step) != wantsWarning {
				t.Errorf("%s: expected a warning: %t, got %q", when, wantsWarning, warnings)
			}
		}
		expect("after the rollback", model.Options{}, true, true)
		expect("for a check", worktest.CheckOnly, true, false)
		r.Push("", "README", "The same playbook.")
		expect("after an unrelated commit", model.Options{}, true, true)
		r.Push("", "play.yml", "- hosts: all # 3")
		expect("after the correction", model.Options{}, false, false)
	})
}

func TestPlanOfARollbackThatNeverStartsLeavesNoPendingChanges(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		r.Release("1")
		r.Release("2")
		r.Push("plan: true, approve: leads")
		rollback := r.RollBack("")
		r.Plan(nil)
		r.ShowPlanAsPending()
		r.Reconcile(t)
		r.ExpectStatus(t, model.HostPending)

		must(t, r.Requests.Reject(worktest.As(t, "ben"), rollback.ID, ""))
		r.Reconcile(t)
		r.ExpectStatus(t, model.HostInSync)
	})
}
