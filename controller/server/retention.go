package server

import (
	"context"
	"fmt"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/storage/store"
)

// deleteOldRecords deletes what no server of the database keeps. A server that is added without
// the retention of the others must not delete their history.
func (s *Server) deleteOldRecords(ctx context.Context, own record.Keep, now time.Time) error {
	keep := own
	if s.db.Shared() {
		err := s.db.Update(ctx, func(tx *store.Tx) (err error) {
			keep, err = tx.ShareRetention(ctx, s.cluster.ID, own)
			return err
		})
		if err != nil {
			return fmt.Errorf("reading the retention of the other servers: %w", err)
		}
	}
	if err := s.history.Records().KeepAtLeast(keep); err != nil {
		return err
	}
	return s.history.Clean(ctx, keep, now)
}
