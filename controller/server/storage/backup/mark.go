package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/store"
	"volant/internal/wait"
)

// ErrNotNoted means that the database has gone back in time, and that this could not be stored.
var ErrNotNoted = errors.New("the database is older than the data directory, and recording the restore failed")

// checkInterval is how soon a server learns of the commits of other processes, and of their loss.
const checkInterval = time.Second

// Detector notices a database that has gone back in time without Volant, for example by pg_restore
// or a failover to a lagging standby. It keeps the model.DatabaseMark of the latest commit in the
// data directory. Its methods must not be called concurrently.
type Detector struct {
	DB  *store.DB
	Dir string
	Log *slog.Logger

	tracking bool
	synced   model.DatabaseMark // is on the disk

	mu     sync.Mutex // guards the file and latest
	latest model.DatabaseMark
}

// Check notes a restore if the database has lost the mark. From the first call on, the database
// refuses writes between such a loss and the next call.
func (d *Detector) Check(ctx context.Context) error {
	if !d.tracking {
		stored, err := readMark(d.Dir)
		if err != nil {
			return fmt.Errorf("reading the mark of the database: %w", err)
		}
		d.DB.TrackMark(stored, d.keep)
		d.tracking = true
	}

	mark, lost, err := d.DB.CheckMark(ctx)
	if err != nil {
		return err
	}
	if lost {
		how := "it lacks the changes up to " + mark.At.UTC().Format(time.DateTime) + " UTC"
		if err := NoteRestore(ctx, d.DB, how); err != nil {
			return fmt.Errorf("%w: %w", ErrNotNoted, err)
		}
		d.Log.Warn("The database went back to an earlier state; repeat the latest pauses, holds and revocations, "+
			"run volant serve confirm-users, and confirm the release of each job on the Fleet page", "lost_change", mark.At)
	}
	return d.sync()
}

// Run repeats Check until ctx is canceled.
func (d *Detector) Run(ctx context.Context) error {
	failing := false
	for wait.Sleep(ctx, checkInterval) {
		err := d.Check(ctx)
		if ctx.Err() != nil || errors.Is(err, store.ErrUnavailable) { // an outage is logged elsewhere
			continue
		}
		if err != nil && !failing {
			d.Log.Error("Checking whether the database was restored failed", "error", err)
		}
		failing = err != nil
	}
	return nil
}

// Close checks once more, and closes the database.
func (d *Detector) Close(ctx context.Context) error {
	// The earlier mark stays valid, so a full disk or an outage does not fail the shutdown.
	if err := errors.Join(d.Check(ctx), d.sync()); err != nil {
		d.Log.Warn("Recording the state of the database failed", "error", err)
	}
	return d.DB.Close()
}

// keep writes the mark of a commit, so that it outlives a server that is killed at once.
func (d *Detector) keep(mark model.DatabaseMark) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.latest = mark
	if f, err := writeMark(d.Dir, mark); err == nil { // sync tries again, and reports errors
		_ = f.Close()
	}
}

// sync makes the latest mark outlive a power failure, and its commit first, so that the failure is
// no restore. Commits do not wait for the disk meanwhile.
func (d *Detector) sync() error {
	d.mu.Lock()
	mark := d.latest
	if mark == d.synced {
		d.mu.Unlock()
		return nil
	}
	f, err := writeMark(d.Dir, mark)
	d.mu.Unlock()

	if err == nil {
		err = errors.Join(d.DB.Sync(), f.Sync(), f.Close())
	}
	if err != nil {
		return fmt.Errorf("storing the mark of the database: %w", err)
	}
	d.synced = mark
	return nil
}

// readMark returns the stored mark. It is zero if the file is missing or damaged.
func readMark(dir string) (model.DatabaseMark, error) {
	text, err := os.ReadFile(filepath.Join(dir, datadir.DatabaseMark))
	if errors.Is(err, fs.ErrNotExist) {
		return model.DatabaseMark{}, nil
	}

	var id, millis int64
	if n, _ := fmt.Sscanf(string(text), "%d %d\n", &id, &millis); n != 2 {
		return model.DatabaseMark{}, err
	}
	return model.DatabaseMark{ID: id, At: time.UnixMilli(millis)}, err
}

// writeMark overwrites the stored mark, and returns its file for the caller to close. The text has
// a fixed length, so one write replaces it, also on a full disk.
func writeMark(dir string, mark model.DatabaseMark) (*os.File, error) {
	f, err := os.OpenFile(filepath.Join(dir, datadir.DatabaseMark), os.O_WRONLY|os.O_CREATE|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, err
	}
	if _, err := fmt.Fprintf(f, "%019d %019d\n", mark.ID, mark.At.UnixMilli()); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}
