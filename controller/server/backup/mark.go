package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"volant/controller/server/datadir"
	"volant/controller/server/model"
	"volant/controller/server/store"
	"volant/internal/atomicfile"
)

// ErrNotNoted means that the database has gone back in time, and that this could not be stored.
var ErrNotNoted = errors.New("the database is older than the data directory, and recording the restore failed")

// Detector notices a database that was put back without Volant, for example by pg_restore. It
// keeps a model.DatabaseMark in the data directory. It is not safe for concurrent use.
type Detector struct {
	DB  *store.DB
	Dir string
	Log *slog.Logger

	seen model.DatabaseMark // by the last call of Check
}

// Check notes a restore if the database has lost the stored mark. It then stores the mark that the
// previous call saw: a power failure or a failover may lose the latest commits, and is no restore.
func (d *Detector) Check(ctx context.Context) error {
	previous := d.seen
	d.seen = model.DatabaseMark{}

	stored, err := readMark(d.Dir)
	if err != nil {
		return err
	}
	lost, err := d.DB.LostMark(ctx, stored)
	if err != nil {
		return err
	}
	if lost {
		how := "it lacks the changes up to " + stored.At.UTC().Format(time.DateTime) + " UTC"
		if err := NoteRestore(ctx, d.DB, how); err != nil {
			return fmt.Errorf("%w: %w", ErrNotNoted, err)
		}
		d.Log.Warn("The database was put back to an earlier state; confirm the release of each job on the Fleet page", "lost_change", stored.At)
	}

	if d.seen, err = d.DB.Mark(ctx); err != nil {
		return err
	}
	if lost || previous.ID == stored.ID {
		return nil
	}
	return writeMark(d.Dir, previous)
}

// Close checks once more, closes the database, and stores its latest mark.
func (d *Detector) Close(ctx context.Context) error {
	checkErr := d.Check(ctx)
	if err := d.DB.Close(); err != nil {
		return err
	}

	// The earlier mark stays valid, so a full disk or an outage does not fail the shutdown.
	if err := errors.Join(checkErr, writeMark(d.Dir, d.seen)); err != nil {
		d.Log.Warn("Recording the state of the database failed", "error", err)
	}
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

// writeMark stores a mark, unless it is zero.
func writeMark(dir string, mark model.DatabaseMark) error {
	if mark.ID == 0 {
		return nil
	}
	text := fmt.Appendf(nil, "%d %d\n", mark.ID, mark.At.UnixMilli())
	return atomicfile.Write(filepath.Join(dir, datadir.DatabaseMark), text, atomicfile.Options{Mode: 0o600, Anew: true, Sync: true})
}
