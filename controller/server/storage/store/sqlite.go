package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"

	"modernc.org/sqlite"
)

// options apply to every connection.
const options = "_pragma=journal_mode(WAL)&_pragma=synchronous(NORMAL)&_pragma=busy_timeout(10000)" +
	"&_pragma=foreign_keys(1)&_pragma=journal_size_limit(67108864)&_txlock=immediate"

// writerOptions set auto_vacuum first, which affects only a new file. Setting it takes the write lock, for
// which a new reader must not wait.
const writerOptions = "?_pragma=auto_vacuum(2)&" + options

const readerOptions = options + "&_pragma=query_only(1)"

// readers is how many queries run at a time.
const readers = 4

// Open opens the database file, and brings its tables up to date. If the file is Outdated, the
// caller must make sure that no server is using it.
func Open(ctx context.Context, path string) (*DB, error) {
	return openAt(ctx, path, latestVersion)
}

// openAt is Open with the migrations up to a version.
func openAt(ctx context.Context, path string, version int64) (*DB, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, fmt.Errorf("opening the database: %w", err)
	}
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600) // SQLite would let others read it
	if err != nil {
		return nil, fmt.Errorf("opening the database: %w", err)
	}
	if err := f.Close(); err != nil {
		return nil, fmt.Errorf("opening the database: %w", err)
	}
	d := &DB{path: path}
	if d.write, err = openFile(path, writerOptions); err != nil {
		return nil, fmt.Errorf("opening the database: %w", err)
	}
	d.write.SetMaxOpenConns(1)
	d.enrolling, d.indexing = d.write, d.write
	if d.read, err = openFile(path, "?"+readerOptions); err != nil {
		return nil, errors.Join(fmt.Errorf("opening the database: %w", err), d.write.Close())
	}
	d.read.SetMaxOpenConns(readers)
	d.read.SetMaxIdleConns(readers) // a new connection has to read the schema
	d.outlines = newOutlines()
	d.Reader = Reader{restricting{d.read, "main."}, d}
	if d.version, err = migrateSQLite(ctx, d.write, version); err != nil {
		if damage := verify(ctx, path, "quick_check"); FaultOf(damage) == Damaged { // the migration's error may hide it
			err = damage
		}
		return nil, errors.Join(fmt.Errorf("opening the database %s: %w", path, err), d.Close())
	}
	return d, nil
}

func openFile(path, options string) (*sql.DB, error) {
	c, err := sqlite.NewConnector("file:" + (&url.URL{Path: path}).EscapedPath() + options)
	if err != nil {
		return nil, err
	}
	return sql.OpenDB(reusing{c}), nil
}

// Shrink gives space of deleted rows back to the file system. PostgreSQL reuses it by itself.
func (d *DB) Shrink(ctx context.Context) error {
	if d.pg != nil {
		return nil
	}
	if _, err := d.write.ExecContext(ctx, "PRAGMA incremental_vacuum"); err != nil {
		return fmt.Errorf("shrinking the database: %w", err)
	}
	return nil
}

func (d *DB) fileSize() int64 {
	var sum int64
	for _, suffix := range []string{"", "-wal"} {
		if st, err := os.Stat(d.path + suffix); err == nil {
			sum += st.Size()
		}
	}
	return sum
}

// Copy writes a consistent copy of a database to a new file, even while this or other processes write to it.
func Copy(ctx context.Context, from, to string) error {
	db, err := openFile(from, "?"+options)
	if err != nil {
		return fmt.Errorf("copying the database: %w", err)
	}
	if _, err = db.ExecContext(ctx, "VACUUM INTO $1", to); err != nil {
		err = fmt.Errorf("copying the database: %w", err)
	}
	return errors.Join(err, db.Close())
}
