package dispatch

import (
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
)

func TestCanaryWithLeftoversIsPendingUntilAUserAcknowledgesThem(t *testing.T) {
	t.Parallel()
	testLeftovers(t, false)
}

func TestReleaseOfTheRejectedRevisionEndsItsLeftovers(t *testing.T) {
	t.Parallel()
	testLeftovers(t, true)
}

// testLeftovers rolls a canary back, and then releases the same revision or another one.
func testLeftovers(t *testing.T, sameRevision bool) {
	storetest.Simulate(t, func(t *testing.T) {
		s := newSecondRelease(t, rollsBack, rollsBack, nil)
		expect := func(host string, status model.HostStatus) {
			t.Helper()
			_, err := s.Reconciler.Pass(t.Context())
			must(t, err)
			s.Work.Wait()
			page, err := s.History.Host(s.ana, host)
			must(t, err)
			if page.State != status {
				t.Errorf("expected %s to be %s, got %s", host, status, page.State)
			}
		}

		s.wave("web1") // its record lists no changes, so any may stay
		s.verdict = model.GateFailed
		s.wait(10 * time.Minute)
		s.rollback("web1")
		s.is(s.second, model.PipelineRolledBack, "May stay in place")
		expect("web1", model.HostPending)

		s.verdict = model.GatePassed
		if !sameRevision {
			s.push(rollsBack + ", description: corrected")
		}
		third := ask(s.ana, t, s.Services, model.Options{}).ID
		s.plan(nil)
		for _, hosts := range []string{"web1", "web2 web3 web4"} {
			s.wave(hosts)
			s.wait(10 * time.Minute)
		}
		s.is(third, model.PipelineSucceeded, "")
		if sameRevision {
			expect("web1", model.HostInSync)
			return
		}
		expect("web1", model.HostPending)
		expect("web2", model.HostInSync)

		s.acknowledgeCause("web1")
		expect("web1", model.HostInSync)
		*s.now = s.now.AddDate(0, 4, 0) // the acknowledgment expires
		expect("web1", model.HostInSync)
	})
}
