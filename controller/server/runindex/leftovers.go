package runindex

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/store"
)

// LeftoversCause returns the cause of a host with leftovers.
func LeftoversCause(l store.Leftovers) Cause {
	const format = "%s after the rollback in request %d: %s. " +
		"The release may use the same files. Revert the changes that you do not want, and acknowledge this finding"
	return Cause{Text: fmt.Sprintf(format, CauseLeftovers, l.Request, l.Names), Status: model.HostPending}
}

// SaveLeftovers stores leftovers of a job, and gives their cause to the hosts that are in sync,
// since package reconcile takes some seconds.
func SaveLeftovers(ctx context.Context, tx *store.Tx, project, job string, list []store.Leftovers, now time.Time) error {
	id, idErr := tx.JobID(ctx, project+"/"+job)
	results, err := tx.HostResults(ctx, id)
	if err := errors.Join(idErr, err); err != nil {
		return err
	}

	causes := map[string]Cause{}
	for _, l := range list {
		if r, isPresent := results[l.Host]; !isPresent || r.Rebuilt.After(l.At) {
			continue
		}
		if err := tx.SaveLeftovers(ctx, project, job, l); err != nil {
			return err
		}
		causes[l.Host] = LeftoversCause(l)
	}
	maps.DeleteFunc(results, func(host string, r store.HostResult) bool {
		return r.Status != model.HostInSync || causes[host].Text == ""
	})
	return saveCauses(ctx, tx, id, results, causes, now)
}
