package store

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"volant/internal/panics"
)

// ErrDamaged says that an SQLite file failed its integrity check.
var ErrDamaged = errors.New("the database is damaged")

// Fault is a failure of the storage below the database.
type Fault int

// The faults.
const (
	NoFault Fault = iota
	DiskFull
	Damaged
	PostgresDiskFull
	PostgresDamaged
)

// FaultOf returns the fault that caused err.
func FaultOf(err error) Fault {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return map[string]Fault{"53100": PostgresDiskFull, "XX001": PostgresDamaged, "XX002": PostgresDamaged}[e.Code]
	}
	var code int
	if e, ok := errors.AsType[*sqlite.Error](err); ok {
		code = e.Code()
	}
	switch primary := code & 0xff; {
	case primary == sqlite3.SQLITE_CORRUPT, primary == sqlite3.SQLITE_NOTADB, errors.Is(err, ErrDamaged):
		return Damaged
	case primary == sqlite3.SQLITE_FULL, code == sqlite3.SQLITE_IOERR_SHMSIZE, errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return DiskFull
	}
	return NoFault
}

// Verify reads a whole SQLite file and returns an error if it is damaged. It changes nothing.
func Verify(ctx context.Context, path string) error { return verify(ctx, path, "integrity_check") }

// verify has a connection of its own, so no cache hides what is on the disk.
func verify(ctx context.Context, path, pragma string) (err error) {
	db, err := openFile(path, "?mode=rw&_pragma=busy_timeout(10000)")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	var found string
	if err := db.QueryRowContext(ctx, "PRAGMA "+pragma+"(1)").Scan(&found); err != nil {
		if e, ok := errors.AsType[*sqlite.Error](err); ok && e.Code() == sqlite3.SQLITE_ERROR { // such as an unknown format in the header
			return fmt.Errorf("%w: %w", ErrDamaged, err)
		}
		return fmt.Errorf("checking the database: %w", err)
	}
	if found != "ok" {
		return fmt.Errorf("%w: %s", ErrDamaged, strings.Join(strings.Fields(found), " "))
	}
	return nil
}

// health is what a DB knows about its own damage.
type health struct {
	damage atomic.Pointer[error]
	checks sync.WaitGroup

	mu     sync.Mutex // guards what follows
	next   time.Time  // of the next check
	cancel context.CancelFunc
}

// noteDamage remembers err if it shows that the database is damaged, and returns it.
func (d *DB) noteDamage(err error) error {
	if fault := FaultOf(err); fault == Damaged || fault == PostgresDamaged {
		d.health.damage.Store(&err)
		if d.pg != nil {
			d.health.mu.Lock()
			defer d.health.mu.Unlock()
			d.health.next = time.Now().Add(postgresDamageFor)
		}
	}
	return err
}

const (
	// checkPausePerMB spaces the checks of a file, whose cost grows with its size.
	checkPausePerMB = 5 * time.Second
	// checkWait is how long Damage waits for a check. A longer one continues in the background.
	checkWait = 2 * time.Second
	// postgresDamageFor is how long an error of PostgreSQL counts, since that is repaired while
	// servers run.
	postgresDamageFor = 5 * time.Minute
)

// Damage returns the error that showed the database to be damaged, or nil. With SQLite it also
// checks the file when a check is due.
func (d *DB) Damage(ctx context.Context) error {
	if checked := d.startCheck(ctx); checked != nil {
		select {
		case <-checked:
		case <-ctx.Done():
		case <-time.After(checkWait):
		}
	}
	if err := d.health.damage.Load(); err != nil {
		return *err
	}
	return nil
}

// startCheck starts a check if one is due, and returns a channel that is closed at its end.
func (d *DB) startCheck(ctx context.Context) <-chan struct{} {
	h := &d.health
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case time.Now().Before(h.next), h.cancel != nil:
		return nil
	case d.pg != nil:
		h.damage.Store(nil)
		return nil
	case h.damage.Load() != nil:
		return nil
	}
	checked := make(chan struct{})
	ctx, h.cancel = context.WithCancel(context.WithoutCancel(ctx))
	h.checks.Go(func() { // ends with the check, which Close cancels
		defer close(checked)
		st, err := os.Stat(d.path)
		pause := checkPausePerMB
		if err != nil || st.Size() == 0 {
			_ = d.noteDamage(fmt.Errorf("%w: its file is missing or empty", ErrDamaged))
		} else {
			pause = checkPausePerMB / 1024 * time.Duration(st.Size()>>10)
			err := panics.Catch(func() error { return verify(ctx, d.path, "quick_check") })
			_ = d.noteDamage(err) // other errors show in queries
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		h.cancel()
		h.next, h.cancel = time.Now().Add(pause), nil
	})
	return checked
}

// stop ends a check that is in progress.
func (h *health) stop() {
	h.mu.Lock()
	if h.cancel != nil {
		h.cancel()
	}
	h.mu.Unlock()
	h.checks.Wait()
}
