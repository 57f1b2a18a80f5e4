package store

import (
	"context"
	"fmt"
	"slices"

	"volant/controller/server/model"
)

// RecentRuns returns the last n runs of each job and, since frequent drift checks would displace them,
// also its last n runs outside check mode. The keys are job names; the latest run comes first.
func (r Reader) RecentRuns(ctx context.Context, jobs []string, n int) (map[string][]*model.Run, error) {
	last := func(mode string) string {
		ids := fmt.Sprintf("(SELECT id FROM runs WHERE job = j.id%s ORDER BY id DESC LIMIT %d)", mode, min(max(n, 1), maxRuns))
		if r.db.pg != nil { // with IN, PostgreSQL would evaluate the subquery for every run
			return "r.id = ANY (ARRAY" + ids + ")"
		}
		return "r.id IN " + ids
	}
	byJob := make(map[string][]*model.Run, len(jobs))
	for batch := range slices.Chunk(jobs, 500) {
		var f filter
		addIn(&f, "j.name", batch)
		part := func(mode string) string {
			return "SELECT r.id FROM jobs j CROSS JOIN runs r" + f.where() + " AND " + last(mode)
		}
		runs, err := r.selectRuns(ctx, " WHERE r.id IN ("+part("")+" UNION "+part(" AND NOT checked")+") ORDER BY r.id DESC", f.args...)
		if err != nil {
			return nil, err
		}
		for _, run := range runs {
			byJob[run.Job] = append(byJob[run.Job], run)
		}
	}
	return byJob, nil
}
