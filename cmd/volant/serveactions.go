package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"volant/controller/record"
	"volant/controller/run"
	"volant/controller/server"
	"volant/controller/server/backup"
	"volant/controller/server/datadir"
	"volant/controller/server/settings"
	"volant/controller/source"
	"volant/internal/atomicfile"
)

// standardStream stands for standard output or input where a file is named.
const standardStream = "-"

// backupServer writes the data directory into one encrypted file. The server may run.
func backupServer(ctx context.Context, j *project, dir string, opt *serveOptions) error {
	name := opt.Files[0]
	if name == standardStream {
		if j.color {
			return &exit{code: run.CodeUsage, err: errors.New("a backup is nothing to read on a terminal; name a file, or another program behind a |")}
		}
		passphrase, err := j.passphrase(ctx, opt, true)
		if err != nil {
			return err
		}
		return writeBackup(ctx, dir, j.direct(), passphrase)
	}
	path := j.Absolute(name)
	if below, err := filepath.Rel(dir, path); err == nil && filepath.IsLocal(below) {
		return &exit{code: run.CodeUsage, err: fmt.Errorf("%s is in the data directory; a backup belongs elsewhere, best on another disk", name)}
	}
	passphrase, err := j.passphrase(ctx, opt, true)
	if err != nil {
		return err
	}
	err = atomicfile.Fill(path, 0o600, func(w io.Writer) error { return writeBackup(ctx, dir, w, passphrase) })
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(j.stdout, "The backup is in %s. Nobody can open it without the passphrase.\n", name)
	return err
}

// restoreServer makes a data directory of a backup.
func restoreServer(ctx context.Context, j *project, dir string, opt *serveOptions) error {
	in := io.Reader(j.stdin)
	if opt.Files[0] == standardStream {
		if opt.PassphraseFile == "" && j.tty == nil {
			return &exit{code: run.CodeUsage, err: errors.New("standard input is the backup; name a file with the passphrase with --passphrase-file")}
		}
	} else {
		f, err := os.Open(j.Absolute(opt.Files[0]))
		if err != nil {
			return fmt.Errorf("opening the backup: %w", err)
		}
		defer f.Close() //nolint:errcheck // only read
		in = f
	}
	passphrase, err := j.passphrase(ctx, opt, false)
	if err != nil {
		return err
	}
	if _, err := backup.Restore(ctx, in, dir, passphrase); err != nil {
		return err
	}
	if export := filepath.Join(dir, datadir.Export); backup.IsExport(export) {
		_, err = fmt.Fprintf(j.stdout, "The data directory is restored. If the database was lost too, name an empty one in %s, and fill it with:\n  volant serve import %s --dir %s\n"+
			"Then remove that file, and start the server with: volant serve --dir %[3]s\n", settings.Name, export, dir)
		return err
	}
	_, err = fmt.Fprintf(j.stdout, "The backup is restored. Start the server with: volant serve --dir %s\n", dir)
	return err
}

// passphrase is that of a backup. A new one is asked for twice, as nobody sees what he
// types.
func (p *project) passphrase(ctx context.Context, opt *serveOptions, isNew bool) (string, error) {
	if opt.PassphraseFile != "" {
		text, err := source.Read(ctx.Done(), p.Absolute(opt.PassphraseFile), maxPassword)
		if err != nil {
			return "", fmt.Errorf("reading the passphrase: %w", err)
		}
		if first, _, _ := strings.Cut(string(text), "\n"); strings.TrimRight(first, "\r") != "" {
			return strings.TrimRight(first, "\r"), nil
		}
		return "", &exit{code: run.CodeOptions, err: fmt.Errorf("the first line of %s has no passphrase", opt.PassphraseFile)}
	}
	first, err := p.asking().ask(ctx, "Passphrase of the backup: ")
	if err == nil && isNew {
		var again string
		if again, err = p.asking().ask(ctx, "Once more: "); err == nil && again != first {
			return "", errors.New("these are two passphrases; nothing was written")
		}
	}
	switch {
	case errors.Is(err, io.EOF) || err == nil && first == "":
		return "", errors.New("a backup takes a passphrase")
	case err != nil:
		return "", fmt.Errorf("asking for the passphrase: %w", err)
	}
	return first, nil
}

// reindexServer makes the index of the records again.
func reindexServer(ctx context.Context, j *project, dir string, _ *serveOptions) error {
	return server.Reindex(ctx, dir, os.Environ(), func(n, of int) {
		if n == of || n%1000 == 0 {
			_, _ = fmt.Fprintf(j.stdout, "%d of %d runs are in the index.\n", n, of)
		}
	})
}

// importToServer loads an export, or puts records into the server's directory, which notices
// them by itself.
func importToServer(ctx context.Context, j *project, dir string, opt *serveOptions) error {
	if path := j.Absolute(opt.Files[0]); len(opt.Files) == 1 && backup.IsExport(path) {
		return importExport(ctx, j, dir, path)
	}
	records := filepath.Join(dir, datadir.Records)
	return j.importInto(record.Dir(records), opt.Files, func(path string) error { return datadir.Own(dir, path) })
}
