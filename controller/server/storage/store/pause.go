package store

import (
	"context"
	"database/sql"

	"volant/controller/server/model"
)

// Pause returns the current pause, or nil.
func (r Reader) Pause(ctx context.Context) (*model.Pause, error) {
	return selectOne(ctx, r, func(rows *sql.Rows, p *model.Pause) error {
		return rows.Scan(&p.Who, &p.Reason, unixMillis{&p.Since})
	}, "SELECT who, reason, since FROM pause")
}

// SetPause starts a pause unless there is one. Nil ends it.
func (tx *Tx) SetPause(ctx context.Context, p *model.Pause) error {
	if p == nil {
		return tx.execute(ctx, "DELETE FROM pause")
	}
	return tx.execute(ctx, "INSERT INTO pause (id, who, reason, since) VALUES (1, $1, $2, $3) ON CONFLICT (id) DO NOTHING", p.Who, p.Reason, p.Since.UnixMilli())
}
