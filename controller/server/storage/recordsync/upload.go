package recordsync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"

	"volant/controller/report/record"
	"volant/controller/server/storage/store"
	"volant/internal/wait"
)

// batchSize is about how many bytes one transaction or query moves.
const batchSize = 4 << 20

// Track has Run upload a record that a process of this server writes, and renew its lease
// until the process ends. It is called again whenever the record grows. It never blocks.
func (a *Archive) Track(id string) {
	if !validName(id) {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.tracked[id] = true
	wait.Signal(a.grown)
}

// ownFile is a record in this server's directory.
type ownFile struct {
	*record.Reader
	fs.FileInfo
	state  store.RecordState
	digest string
}

func (a *Archive) openOwn(id string) (f *ownFile, err error) {
	f = &ownFile{state: store.RecordClosed}
	if f.Reader, err = record.Open(a.own.Path(id)); err != nil {
		return nil, err
	}
	if f.Writing() { // before the rest is read: it is complete otherwise
		f.state = store.RecordOpen
	}
	if f.FileInfo, err = f.Stat(); err == nil {
		f.digest, err = f.Identity()
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%w: %w", ErrUnusable, err), f.Close())
	}
	return f, nil
}

func (f *ownFile) stripped() bool { return f.Mode().Perm() == record.StrippedMode }

// errRaced says that another server changed a row after it was read.
var errRaced = errors.New("another server changed the record concurrently")

// upload stores what this server's file has and the database has not. current says that the
// file has all that is stored. The record is locked.
func (a *Archive) upload(ctx context.Context, id string) (e store.Record, current bool, err error) {
	for {
		if e, err = a.db.Record(ctx, id); err != nil {
			return e, false, err
		}
		f, err := a.openOwn(id)
		if errors.Is(err, fs.ErrNotExist) {
			return e, false, nil
		}
		if err != nil {
			return e, false, err
		}
		current, err = a.uploadFile(ctx, &e, f)
		_ = f.Close() // only read
		if !errors.Is(err, errRaced) {
			return e, current, err
		}
	}
}

func (a *Archive) uploadFile(ctx context.Context, e *store.Record, f *ownFile) (current bool, err error) {
	switch {
	case e.State == store.RecordRemoved && f.state == store.RecordClosed && f.ModTime().UnixNano() <= e.Modified: // a newer file was imported again
		return false, a.own.Remove(e.ID)
	case !e.Exists():
	case e.Digest != "" && f.digest != "" && e.Digest != f.digest:
		return false, fmt.Errorf("%w: the database has a different record with this name", ErrUnusable)
	case f.Size() < e.Size, e.Stripped != f.stripped(), e.Stripped && e.Generation > 0:
		return false, nil // the file is an old copy, or one of the two has lost its results
	case e.From != "" && f.Size() == e.Size && e.State == store.RecordOpen && f.state == store.RecordClosed:
		return false, nil // its sender goes on through the database
	}
	for more := true; more; {
		b, err := f.Segments(e.Size, batchSize)
		if err != nil {
			return false, fmt.Errorf("reading the record: %w", err)
		}
		if len(b) == 0 && e.State == f.state {
			break
		}
		more = len(b) >= batchSize
		if err := a.write(ctx, func(tx *store.Tx) error { return a.storeBatch(ctx, tx, e, f, b, more) }); err != nil {
			return false, fmt.Errorf("uploading the record: %w", err)
		}
		a.db.NotifyOthers(topicChanged)
	}
	return true, nil
}

// storeBatch appends b if the row still is as e says, and updates e.
func (a *Archive) storeBatch(ctx context.Context, tx *store.Tx, e *store.Record, f *ownFile, b []byte, more bool) error {
	was, err := tx.LockRecord(ctx, e.ID)
	if err != nil {
		return err
	}
	if was != *e {
		return errRaced
	}
	if !was.Exists() {
		origin := a.own.Origin(e.ID)
		e.From, e.Started, e.Stripped = origin.From, origin.Started, f.stripped()
	}
	e.State, e.Digest, e.Modified = f.state, cmp.Or(e.Digest, f.digest), f.ModTime().UnixNano()
	if more {
		e.State = store.RecordOpen
	}
	if err := tx.AppendRecord(ctx, e, b); err != nil {
		return err
	}
	if err := tx.SaveRecord(ctx, e, a.Lease); err != nil {
		return err
	}
	switch {
	case was.State == store.RecordOpen && e.State == store.RecordOpen:
		return nil
	case was.State == store.RecordAbandoned && e.State == store.RecordOpen: // the index says that it was interrupted
		return tx.ReviseRecord(ctx, e, 0)
	}
	return tx.ReviseRecord(ctx, e, a.Lease) // this server indexes it, unless it dies first
}
