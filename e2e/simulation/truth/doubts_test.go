package truth

import (
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/converge"
)

// killUndo expects no In sync after a killed undo, since a real one may have restored files.
func killUndo(w *world) {
	w.push(web, good)
	w.settle()
	w.expect(w.undoLast(web), "the undo to be accepted")
	w.await("the undo to start", func() bool { return len(w.alive()) > 0 })
	w.wait(2 * recordDelay)
	w.kill(w.alive()[0])
	w.skip()
	w.expectStatus(web, "web1", model.HostUnknown)

	w.check(web)
	w.settle()
	w.expectStatus(web, "web1", model.HostInSync)
}

// enrollAgainUnconfirmed replaces a machine while no job may run on it and find its machine ID.
func enrollAgainUnconfirmed(w *world) {
	w.backUp()
	w.restore()
	w.settle()
	w.run(tools)
	w.settle()
	w.expectStatus(tools, "web2", model.HostInSync)

	w.rebuild("web2")
	w.settle()
	w.expectStatus(tools, "web2", model.HostUnknown)
	w.expectStatus(tools, "web1", model.HostInSync)
}

// rebuildBeforeRetry rebuilds a host just before convergence retries the release of web on it.
func rebuildBeforeRetry(w *world) {
	w.setOnline("web2", false)
	w.push(web, good)
	w.finishRequests()
	var retry time.Time
	w.await("a retry to be scheduled", func() bool {
		page, err := w.index.Host(w.t.Context(), "web2")
		w.must(err)
		for _, c := range page.Convergences {
			if c.Job == web && c.Misses >= 2 {
				retry = c.RetryAt
			}
		}
		return retry.After(w.now())
	})
	w.wait(retry.Sub(w.now()) + converge.CollectFor - time.Second/2)
	w.rebuild("web2")
}
