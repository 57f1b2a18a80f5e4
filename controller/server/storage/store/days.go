package store

import (
	"context"
	"database/sql"
	"time"

	"volant/controller/server/model"
)

const dayColumns = "hosts, drifted, failing, silent, unknown, intended, fresh"

// HostCountsOn returns the last host counts that were saved on a day, or nil.
func (r Reader) HostCountsOn(ctx context.Context, day time.Time) (*model.States, error) {
	return selectOne(ctx, r, func(rows *sql.Rows, s *model.States) error {
		err := rows.Scan(&s.Hosts, &s.Drifted, &s.Failed, &s.Unreachable, &s.Unknown, &s.Pending, &s.New)
		s.InSync = s.Hosts - s.Drifted - s.Failed - s.Unreachable - s.Unknown - s.Pending - s.New
		return err
	}, "SELECT "+dayColumns+" FROM days WHERE day = $1", day.Format(time.DateOnly))
}

// SaveHostCounts replaces the host counts of a day.
func (tx *Tx) SaveHostCounts(ctx context.Context, day time.Time, s model.States) error {
	return tx.execute(ctx, upsert("days", "day", dayColumns), day.Format(time.DateOnly), s.Hosts, s.Drifted, s.Failed, s.Unreachable, s.Unknown, s.Pending, s.New)
}
