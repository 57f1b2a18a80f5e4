package store

import (
	"context"
	"database/sql"
	"fmt"

	"volant/controller/server/model"
)

// WatchPage returns up to n statuses of a job, by host, that follow a host. With problems, it returns only those that have one.
func (r Reader) WatchPage(ctx context.Context, project, job string, problems bool, after string, n int) ([]model.WatchStatus, error) {
	var f filter
	f.add("project = ? AND job = ?", project, job)
	f.addIf("host > ?", after)
	if problems {
		f.add("problem")
	}
	return selectAll(ctx, r, scanJSON[model.WatchStatus], fmt.Sprintf("SELECT body FROM watches%s ORDER BY host LIMIT %d", f.where(), n), f.args...)
}

// WatchCounts counts the hosts of a job.
func (r Reader) WatchCounts(ctx context.Context, project, job string) (c model.WatchCounts, err error) {
	err = r.each(ctx, func(rows *sql.Rows) error { return rows.Scan(&c.Watched, &c.Partly, &c.Problems) },
		`SELECT count(CASE WHEN NOT problem THEN 1 END), count(CASE WHEN partly AND NOT problem THEN 1 END), count(CASE WHEN problem THEN 1 END)
		FROM watches WHERE project = $1 AND job = $2`, project, job)
	return c, err
}
