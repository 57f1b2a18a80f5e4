package archive

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"

	"volant/controller/record"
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
	select {
	case a.grown <- struct{}{}:
	default:
	}
}

// ownFile is a record in this server's directory.
type ownFile struct {
	*record.Reader
	fs.FileInfo
	state  state
	digest string
}

func (a *Archive) openOwn(id string) (f *ownFile, err error) {
	f = &ownFile{state: closed}
	if f.Reader, err = record.Open(a.own.Path(id)); err != nil {
		return nil, err
	}
	if f.Writing() { // before the rest is read: it is complete otherwise
		f.state = open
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
var errRaced = errors.New("another server changed the record meanwhile")

// upload stores what this server's file has and the database has not. current says that the
// file has all that is stored. The record is locked.
func (a *Archive) upload(ctx context.Context, id string) (e entry, current bool, err error) {
	for {
		if e, err = a.entry(ctx, id); err != nil {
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

func (a *Archive) uploadFile(ctx context.Context, e *entry, f *ownFile) (current bool, err error) {
	switch {
	case e.state == removed && f.state == closed && f.ModTime().UnixNano() <= e.modified: // a newer file was imported again
		return false, a.own.Remove(e.id)
	case !e.exists():
	case e.digest != "" && f.digest != "" && e.digest != f.digest:
		return false, fmt.Errorf("%w: the database has another record of this name", ErrUnusable)
	case f.Size() < e.size, e.stripped != f.stripped(), e.stripped && e.generation > 0:
		return false, nil // the file is an old copy, or one of the two has lost its results
	case e.origin.From != "" && f.Size() == e.size && e.state == open && f.state == closed:
		return false, nil // its sender goes on through the database
	}
	for more := true; more; {
		b, err := f.Segments(e.size, batchSize)
		if err != nil {
			return false, fmt.Errorf("reading the record: %w", err)
		}
		if len(b) == 0 && e.state == f.state {
			break
		}
		more = len(b) >= batchSize
		if err := a.write(ctx, func(tx *sql.Tx) error { return a.storeBatch(ctx, tx, e, f, b, more) }); err != nil {
			return false, fmt.Errorf("uploading the record: %w", err)
		}
		a.db.NotifyOthers(topicChanged)
	}
	return true, nil
}

// storeBatch appends b if the row still is as e says, and updates e.
func (a *Archive) storeBatch(ctx context.Context, tx *sql.Tx, e *entry, f *ownFile, b []byte, more bool) error {
	was, err := lockEntry(ctx, tx, e.id)
	if err != nil {
		return err
	}
	if was != *e {
		return errRaced
	}
	if !was.exists() {
		e.origin, e.stripped = a.own.Origin(e.id), f.stripped()
	}
	e.state, e.digest, e.modified = f.state, cmp.Or(e.digest, f.digest), f.ModTime().UnixNano()
	if more {
		e.state = open
	}
	if err := e.append(ctx, tx, b); err != nil {
		return err
	}
	if err := a.save(ctx, tx, e, a.Lease); err != nil {
		return err
	}
	switch {
	case was.state == open && e.state == open:
		return nil
	case was.state == abandoned && e.state == open: // the index says that it was interrupted
		return a.revise(ctx, tx, e, 0)
	}
	return a.revise(ctx, tx, e, a.Lease) // this server indexes it, unless it dies first
}
