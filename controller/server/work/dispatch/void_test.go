package dispatch_test

import (
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/work/dispatch"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestVoidRequestIsClosedWithTheReason(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml, approve: leads}\n")
		q := worktest.Ask(ana, t, e, model.Options{})
		compareWith := func(playbook string) {
			e.Edit(t, "site.yml", playbook)
			time.Sleep(dispatch.VoidInterval) // simulated; the next comparison is then due
			worktest.Step(t, e)
		}
		worktest.Step(t, e)

		compareWith("[]")
		compareWith("- hosts: all\n")
		compareWith("[]")
		e.Expect(t, q.ID, model.RequestAwaitingApproval, "")
		compareWith("[]")
		e.Expect(t, q.ID, model.RequestCanceled, `Request it again. The most recent change is to "site.yml"`)
	})
}
