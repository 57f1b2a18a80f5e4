package store

import (
	"context"
	"fmt"
	"time"

	"volant/controller/report/record"
)

// ShareRetention stores the retention of a server. It returns the highest value of each limit
// among the servers that were not evicted.
func (tx *Tx) ShareRetention(ctx context.Context, server string, own record.Keep) (record.Keep, error) {
	err := tx.execute(ctx, "UPDATE servers SET keep_results = $1, keep_runs = $2, keep_bytes = $3 WHERE id = $4",
		own.Results.Milliseconds(), own.Runs.Milliseconds(), own.Size, server)
	if err != nil {
		return own, err
	}
	var results, runs, size int64
	err = tx.q.QueryRowContext(ctx, `SELECT coalesce(max(keep_results), 0), coalesce(max(keep_runs), 0), coalesce(max(keep_bytes), 0)
		FROM servers WHERE NOT shut_out`).Scan(&results, &runs, &size)
	if err != nil {
		return own, fmt.Errorf("reading the retention of the servers: %w", err)
	}
	return record.Keep{
		Results: max(own.Results, time.Duration(results)*time.Millisecond),
		Runs:    max(own.Runs, time.Duration(runs)*time.Millisecond),
		Size:    max(own.Size, size),
	}, nil
}
