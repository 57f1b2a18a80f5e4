package recordsync

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"
)

// Postpone makes servers retry an unreadable record only once an hour. It may be readable after an
// upgrade.
func (a *Archive) Postpone(ctx context.Context, id string) error {
	return a.db.PostponeRecord(ctx, id, time.Hour)
}

// indexDue indexes the records that no server is about to index, the oldest first. Each is
// reserved for a while, so that servers do not read the same one.
func (a *Archive) indexDue(ctx context.Context, index func(ctx context.Context, id string) error) (failed error) {
	for {
		id, err := a.db.ClaimRecordToIndex(ctx, a.Lease)
		if id == "" {
			return errors.Join(failed, err)
		}
		if err := index(ctx, id); err != nil {
			failed = fmt.Errorf("indexing %s: %w", id, err)
		}
	}
}

// Pending are the records in this server's directory that the database may lack a part of,
// the oldest first.
func (a *Archive) Pending(ctx context.Context) ([]string, error) {
	ids, err := a.own.IDs()
	if err != nil {
		return nil, err
	}
	indexed, err := a.db.IndexedRecords(ctx)
	if err != nil {
		return nil, fmt.Errorf("listing the stored records: %w", err)
	}
	slices.Reverse(ids)
	return slices.DeleteFunc(ids, func(id string) bool {
		st, err := os.Stat(a.own.Path(id))
		modified, ok := indexed[id]
		return err != nil || !validName(id) || ok && st.ModTime().UnixNano() <= modified
	}), nil
}

// IDs are the names of all records, stored or only here, the oldest first.
func (a *Archive) IDs(ctx context.Context) ([]string, error) {
	own, err := a.own.IDs()
	if err != nil {
		return nil, err
	}
	ids, err := a.db.RecordIDs(ctx)
	if err != nil {
		return nil, fmt.Errorf("listing the stored records: %w", err)
	}
	ids = append(ids, own...)
	slices.Sort(ids)
	return slices.Compact(ids), nil
}
