package runindex

import (
	"context"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/store"
)

// MarkRestored gives CauseRestored to the hosts that are in sync with a job of the server. Package
// reconcile does the same, but only once it can read the job's project.
func MarkRestored(ctx context.Context, tx *store.Tx, now time.Time) error {
	jobs, err := tx.IndexedJobs(ctx, 0)
	if err != nil {
		return err
	}
	for id, j := range jobs {
		if isOfServer := string(j.Owner) == j.Name; !isOfServer {
			continue
		}
		results, err := tx.HostResults(ctx, id)
		if err != nil {
			return err
		}

		causes := map[string]Cause{}
		for host, r := range results {
			if r.Status == model.HostInSync {
				causes[host] = Cause{Text: CauseRestored, Status: model.HostUnknown}
			} else {
				delete(results, host)
			}
		}
		if err := saveCauses(ctx, tx, id, results, causes, now); err != nil {
			return err
		}
	}
	return nil
}
