package truth

import (
	"errors"
	"fmt"

	"github.com/google/go-cmp/cmp"

	"volant/controller/server/storage/store"
)

// requireSameAfterRebuild fails the test unless the stored statuses follow from the stored facts.
func (w *world) requireSameAfterRebuild() {
	w.t.Helper()
	ctx := w.t.Context()
	statuses := func(tx *store.Tx) map[string]any {
		rows, err := tx.HostJobs(ctx, store.HostJobQuery{})
		w.must(err)
		all := map[string]any{}
		for _, r := range rows {
			all[fmt.Sprintf("host %d in job %d", r.Host, r.Job)] = r.Result()
		}
		return all
	}

	discard := errors.New("the history continues without the rebuild")
	err := w.db.Update(ctx, func(tx *store.Tx) error {
		stored := statuses(tx)
		for _, job := range jobs {
			id, err := tx.JobID(ctx, project+"/"+job)
			w.must(errors.Join(err, tx.RebuildStatuses(ctx, id, w.now())))
		}
		if diff := cmp.Diff(stored, statuses(tx)); diff != "" || len(stored) == 0 {
			w.t.Errorf("expected the same %d statuses after a rebuild (-stored +rebuilt):\n%s", len(stored), diff)
		}
		return discard
	})
	if !errors.Is(err, discard) {
		w.t.Fatalf("expected the statuses to be rebuilt, got %v", err)
	}
}
