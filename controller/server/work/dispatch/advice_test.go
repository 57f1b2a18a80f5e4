package dispatch

import (
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/status/converge"
	"volant/internal/testkit/storetest"
)

func TestAdviceAndWarningsNameTheSafeStepUntilACommitCorrectsTheChange(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		r.release("1")
		r.release("2")
		r.rollBack("")
		r.record(r.running(), bothHosts, nil)
		step := "volant rollback infra/site --to " + r.history().Released.ID

		expect := func(when string, o model.Options, wantsAdvice, wantsWarning bool) {
			t.Helper()
			advice, adviceErr := r.Reconciler.Advise(r.ana, "infra/site", "The secret changed. "+converge.RunToApply)
			rejectedBy, rejectedErr := r.Reconciler.RejectedBy(r.ana, "infra/site")
			draft, err := r.Requests.Draft(r.ana, "infra", "site", o, "")
			must(t, adviceErr, rejectedErr, err)
			warnings, err := r.Requests.Rollbacks().Warnings(r.ana, draft)
			must(t, err)
			if strings.Contains(advice, step) != wantsAdvice || strings.Contains(advice, "Do not run the job yet") != wantsAdvice {
				t.Errorf("%s: expected the safe step in place of a run: %t, got %q", when, wantsAdvice, advice)
			}
			if (rejectedBy != 0) != wantsAdvice {
				t.Errorf("%s: expected a rejecting request: %t, got %d", when, wantsAdvice, rejectedBy)
			}
			if jobs, err := r.Reconciler.UnreleasedJobs(r.ana); err != nil || (len(jobs) == 1 && jobs[0].RejectedBy == rejectedBy) != wantsAdvice {
				t.Errorf("%s: expected Fleet to list the job: %t, got %+v, %v", when, wantsAdvice, jobs, err)
			}
			if strings.Contains(strings.Join(warnings, " "), step) != wantsWarning {
				t.Errorf("%s: expected a warning: %t, got %q", when, wantsWarning, warnings)
			}
		}
		expect("after the rollback", model.Options{}, true, true)
		expect("for a check", checkOnly, true, false)
		r.push("", "README", "The same playbook.")
		expect("after an unrelated commit", model.Options{}, true, true)
		r.push("", "play.yml", "- hosts: all # 3")
		expect("after the correction", model.Options{}, false, false)
	})
}

func TestPlanOfARollbackThatNeverStartsLeavesNoPendingChanges(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		r.release("1")
		r.release("2")
		r.push("plan: true, approve: leads")
		rollback := r.rollBack("")
		r.plan(nil)
		r.showPlanAsPending()
		r.reconciles(t)
		r.expectStatus(t, model.HostPending)

		must(t, r.Requests.Reject(as(t, "ben"), rollback.ID, ""))
		r.reconciles(t)
		r.expectStatus(t, model.HostInSync)
	})
}
