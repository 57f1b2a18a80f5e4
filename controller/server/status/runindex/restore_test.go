package runindex_test

import (
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestNoRevisionListsAHostThatIsUnverifiedAfterARestore(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		r.Release("1")
		expectShown(r, "released [web1 web2] []")

		row := model.Convergence{Project: "infra", Job: "site", Host: "web1", State: model.ConvergencePending, Cause: model.ReasonRestored}
		must(t, r.DB.Update(t.Context(), func(tx *store.Tx) error { return tx.SaveConvergence(t.Context(), row) }))
		expectShown(r, "released [web2] []")
	})
}
