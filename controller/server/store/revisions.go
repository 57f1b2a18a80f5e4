package store

import (
	"context"
	"database/sql"
	"fmt"

	"volant/controller/server/model"
)

// AppliedRequests returns the latest requests of a job that have started and are not known to be
// checks, the newest first.
func (r Reader) AppliedRequests(ctx context.Context, project, job string, limit int) ([]*model.Request, error) {
	const where = `project = $1 AND job = $2 AND begun > 0
		AND NOT EXISTS (SELECT 1 FROM runs r WHERE r.id = requests.run AND r.checked AND r.request = requests.id)`
	return selectAll(ctx, r, scanRequest, fmt.Sprintf("%s%s ORDER BY id DESC LIMIT %d", selectRequests, where, limit), project, job)
}

// RunOutcomes returns a run with its state, its host set and their outcomes, or nil.
func (r Reader) RunOutcomes(ctx context.Context, id string) (*IndexedRun, error) {
	return selectOne(ctx, r, func(rows *sql.Rows, run *IndexedRun) error {
		return rows.Scan(&run.ID, &run.State, &run.HostSet, &run.Outcomes)
	}, "SELECT id, state, coalesce(host_set, 0), states FROM runs WHERE id = $1", id)
}

// HostSetNames returns the names of the hosts of a set, by their places.
func (r Reader) HostSetNames(ctx context.Context, set int64) (map[int]string, error) {
	return selectMap[int, string](ctx, r, "SELECT s.place, h.name FROM set_hosts s JOIN hosts h ON h.id = s.host WHERE s.host_set = $1", set)
}

// JobReversals returns the undos and lockout reverts of a job's runs that have changed hosts.
func (r Reader) JobReversals(ctx context.Context, job string) ([]model.Reversal, error) {
	return r.selectReversals(ctx, "t.job = (SELECT id FROM jobs WHERE name = $1) AND NOT v.checked AND v.state IN ('undone', 'partly_undone', 'conflict', 'reverted')", job)
}
