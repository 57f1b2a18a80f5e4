package reconcile

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"
)

// PruneEnvironments removes the environments that no applied revision, no kept release and no
// request needs.
func (rc *Service) PruneEnvironments(ctx context.Context, now time.Time) error {
	names, err := rc.DB.RequestedJobs(ctx)
	if err != nil {
		return err
	}
	for project, j := range rc.AllJobs { // their revisions outlast their requests
		names = append(names, project+"/"+j.Name)
	}
	locks := map[string][]string{} // by project
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		project, job, _ := strings.Cut(name, "/")
		history, err := rc.History.Revisions(ctx, project, job)
		if err != nil {
			return err
		}
		for _, r := range history.Revisions {
			if len(r.Hosts) > 0 {
				locks[project] = append(locks[project], r.Content.Lock)
			}
		}
		for _, r := range history.Releases {
			locks[project] = append(locks[project], r.Revision.Content.Lock)
		}
	}
	for project := range rc.Projects.Runnable() {
		err = errors.Join(err, rc.Projects.PruneEnvironments(ctx, project, locks[project], now))
	}
	return err
}
