//go:build linux && !portable

package servecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"volant/controller/cli"
	"volant/controller/server"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/backup"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/store"
)

// ServerDatabase opens the database of a server that has run before. flag is the option that
// names its directory.
func ServerDatabase(ctx context.Context, dir string, set *settings.Settings, flag string) (*store.DB, error) {
	return server.OpenExistingDatabase(ctx, dir, set, os.Environ(), flag)
}

// exportServer writes the database and the records into one file. The server may be running.
func exportServer(ctx context.Context, j *cli.Session, dir string, opt *serveOptions) (err error) {
	if opt.Files[0] == standardStream {
		return cli.UsageError("cannot write an export to standard output; specify a file")
	}
	set, err := settings.Read(dir)
	if err != nil {
		return err
	}
	db, err := ServerDatabase(ctx, dir, set, "--dir")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	skipped, err := backup.Export(ctx, db, dir, j.Absolute(opt.Files[0]))
	if err != nil {
		return err
	}
	for _, path := range skipped {
		_, _ = fmt.Fprintf(j.Stderr, "Skipped %s: it is damaged, or the database has a different record with the same name.\n", path)
	}
	_, err = fmt.Fprintf(j.Stdout, "Export written to %s. It is not encrypted, and does not include %s or the keys in the data directory.\n", opt.Files[0], settings.Name)
	return err
}

// importExport loads an export into the database that the settings name.
func importExport(ctx context.Context, j *cli.Session, dir, path string) (err error) {
	if err := datadir.CheckRestored(dir); err != nil {
		return err
	}
	set, err := settings.Read(dir)
	if err != nil {
		return err
	}
	lock, err := datadir.Lock(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	err = backup.Import(ctx, dir, path, func() (*store.DB, error) { return server.OpenDatabase(ctx, dir, set, os.Environ()) })
	switch {
	case errors.Is(err, store.ErrNotEmpty) && set.Database == "":
		return fmt.Errorf("importing %s: %w; move %s elsewhere first", path, err, filepath.Join(dir, datadir.Database))
	case errors.Is(err, store.ErrNotEmpty):
		return fmt.Errorf("importing %s: %w; create a new database, and import before starting a server on it", path, err)
	case err != nil:
		return fmt.Errorf("importing %s: %w", path, err)
	}
	_, err = fmt.Fprintf(j.Stdout, "Import complete. Start the server with: %s\n"+
		"If a server changed hosts after this export was written, first run: volant serve mark-restored --dir %s\n", startCommand(dir), dir)
	return err
}

// writeBackup writes a backup, with an export of PostgreSQL if the server uses that.
func writeBackup(ctx context.Context, dir string, out io.Writer, passphrase string) error {
	set, err := settings.Read(dir)
	if err != nil {
		return err
	}
	if set.Database == "" {
		if err = datadir.Check(dir, true); err == nil {
			_, err = backup.Write(ctx, dir, out, passphrase)
		}
		return err
	}
	db, err := ServerDatabase(ctx, dir, set, "--dir")
	if err != nil {
		return err
	}
	_, err = backup.WriteShared(ctx, db, dir, out, passphrase)
	return errors.Join(err, db.Close())
}
