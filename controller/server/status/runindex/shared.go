package runindex

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/recordsync"
	"volant/controller/server/storage/store"
	"volant/internal/panics"
	"volant/internal/py/value"
)

// This file has what differs when several servers share the database.

// topic is that of notifications about Changes.
const topic = "changes"

// outageCheck is how soon open pages are notified of a database outage.
const outageCheck = 250 * time.Millisecond

func (h *History) share() {
	h.archive = recordsync.New(h.db, h.records)
	h.Changes.n = rand.Uint64N(1 << 52) // a browser must not take another server's count for this one's; JavaScript has 53 bits
	h.Changes.publish = func() { h.db.NotifyOthers(topic) }
}

// Archive has the records of all servers. It is nil with SQLite.
func (h *History) Archive() *recordsync.Archive { return h.archive }

// Down reports whether the database has stopped answering, and when.
func (h *History) Down() (since time.Time, down bool) { return h.db.Down() }

// Record returns the directory in which the record of any server's run can be read now. A
// record that the caller may not view does not exist.
func (h *History) Record(ctx context.Context, id string) (dir record.Dir, err error) {
	dir = h.records
	if h.archive != nil {
		dir, err = h.archive.Dir(model.Unrestricted(ctx), id)
	}
	if err == nil && !Visible(ctx, dir, id) {
		return "", fs.ErrNotExist
	}
	return dir, err
}

// Summary reads the beginning and the end of the record of any server's run.
func (h *History) Summary(ctx context.Context, id string) (record.Dir, *record.Summary, error) {
	dir, err := h.Record(ctx, id)
	if err != nil {
		return "", nil, err
	}
	s, err := dir.Summary(id)
	return dir, s, err
}

// Report reads the whole record of any server's run.
func (h *History) Report(ctx context.Context, id string) (*record.Report, error) {
	dir, err := h.Record(ctx, id)
	if err != nil {
		return nil, err
	}
	return dir.Read(id)
}

// Share exchanges records and changes with the other servers until ctx ends. It needs an Archive.
func (h *History) Share(ctx context.Context, log *slog.Logger) {
	work := panics.Group{Log: log}
	defer work.Wait()
	work.Go(func() { h.archive.Run(ctx, log, h.Add) }) // ends with ctx
	changed, stop := h.db.Listen(topic)
	defer stop()
	tick := time.NewTicker(outageCheck)
	defer tick.Stop()
	for wasDown := false; ; {
		select {
		case <-changed:
			h.Changes.count()
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		_, down := h.db.Down()
		if down && !wasDown {
			_, cause := h.db.Now(ctx)
			log.Error("The database is unavailable; records will be uploaded when it is back", "error", cause)
			h.Changes.count()
		} else if wasDown && !down {
			log.Info("The database is available again")
		}
		wasDown = down
	}
}

// addShared is Add with an archive. The record and its facts are stored first, so every server
// can show what the index lists.
func (h *History) addShared(ctx context.Context, id string) error {
	at, r, err := h.readStored(ctx, id)
	if err == nil && at.Running && r.State != record.StateRunning { // it ended after the upload
		at, r, err = h.readStored(ctx, id)
	}
	if err != nil {
		return err
	}
	if h.projects.Facts != nil {
		h.projects.Facts(r)
	}
	if err := h.archive.UploadFacts(ctx, r.Facts); err != nil {
		return err
	}
	extra, err := h.readExtra(ctx, r)
	if err != nil {
		return err
	}
	return h.writeHosts(ctx, scopeOf(r), func(tx *store.Tx) error {
		first, err := tx.MarkRecordIndexed(ctx, id, at.Revision)
		if err == nil && first {
			err = h.index(ctx, tx, at.Dir, r, extra)
		}
		if err != nil {
			return err
		}
		return h.addFacts(ctx, tx, ownerOf(at.Dir, id, r.Job), r.Facts) // another server may have indexed the record before they were stored
	})
}

func (h *History) readStored(ctx context.Context, id string) (recordsync.Location, *record.Report, error) {
	at, err := h.archive.Locate(ctx, id)
	if errors.Is(err, recordsync.ErrUnusable) {
		err = fmt.Errorf("%w: %w", ErrRecord, err)
	}
	if err != nil {
		return at, nil, err
	}
	r, err := at.Dir.Read(id)
	if err != nil {
		return at, nil, errors.Join(fmt.Errorf("%w: %w", ErrRecord, err), h.archive.Postpone(ctx, id))
	}
	return at, r, nil
}

// readFacts reads facts that a record of any server names; nil if they are not kept any more.
func (h *History) readFacts(ctx context.Context, name string) (*value.Dict, error) {
	if h.archive == nil || name == "" || h.records.HasFacts(name) {
		return h.records.FactsOf(name)
	}
	return h.archive.Facts(ctx, name)
}
