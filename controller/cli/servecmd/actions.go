//go:build linux && !portable

package servecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"volant/controller/cli"
	"volant/controller/cli/runscmd"
	"volant/controller/engine/run"
	"volant/controller/report/record"
	"volant/controller/server"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/backup"
	"volant/controller/server/storage/datadir"
	"volant/internal/atomicfile"
	"volant/internal/source"
)

// backupServer writes the data directory into one encrypted file. The server may be running.
func backupServer(ctx context.Context, j *cli.Session, dir string, opt *serveOptions) error {
	name := opt.Files[0]
	if name == standardStream {
		if j.Color {
			return cli.UsageError("cannot write a backup to a terminal; specify a file or pipe the output to another program")
		}
		passphrases, err := backupPassphrases(ctx, j, opt, true)
		if err != nil {
			return err
		}
		return writeBackup(ctx, dir, j.Direct(), passphrases[0])
	}
	path := j.Absolute(name)
	if below, err := filepath.Rel(dir, path); err == nil && filepath.IsLocal(below) {
		return cli.UsageError("%s is inside the data directory; write the backup elsewhere, preferably to another disk", name)
	}
	const ageSignature = "age-encryption.org/"
	if err := cli.CheckOutputFile(path, ageSignature, "a backup"); err != nil {
		return err
	}
	passphrases, err := backupPassphrases(ctx, j, opt, true)
	if err != nil {
		return err
	}
	err = atomicfile.Fill(path, 0o600, func(w io.Writer) error { return writeBackup(ctx, dir, w, passphrases[0]) })
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(j.Stdout, "Backup written to %s. The passphrase is required to restore it.\n", name)
	return err
}

// restoreServer makes a data directory of a backup.
func restoreServer(ctx context.Context, j *cli.Session, dir string, opt *serveOptions) error {
	in := io.Reader(j.Stdin)
	if opt.Files[0] == standardStream {
		if opt.PassphraseFile == "" && j.TTY == nil {
			return cli.UsageError("--passphrase-file is required when the backup is read from standard input")
		}
	} else {
		f, err := os.Open(j.Absolute(opt.Files[0]))
		if err != nil {
			return fmt.Errorf("opening the backup: %w", err)
		}
		defer f.Close() //nolint:errcheck // only read
		in = f
	}
	passphrases, err := backupPassphrases(ctx, j, opt, false)
	if err != nil {
		return err
	}
	restored, err := backup.Restore(ctx, in, dir, passphrases...)
	if err != nil {
		return err
	}
	if restored.Replaced != "" {
		_, _ = fmt.Fprintf(j.Stdout, "Files from an unfinished restore were moved to %s. Delete them once the server works.\n", restored.Replaced)
	}
	if export := filepath.Join(dir, datadir.Export); backup.IsExport(export) {
		_, err = fmt.Fprintf(j.Stdout, "Data directory restored. If the database was also lost, configure an empty one in %s and load it with:\n  volant serve import %s --dir %s\n"+
			"Then delete that file and start the server with: %s\nIf you load that file, this applies:\n%s", settings.Name, export, dir, startCommand(dir), afterRestore)
		return err
	}
	_, err = fmt.Fprintf(j.Stdout, "Backup restored. Start the server with: %s\n%s", startCommand(dir), afterRestore)
	return err
}

// serviceDir is the data directory in contrib/volant-serve.service.
const serviceDir = "/var/lib/volant/server"

// startCommand returns how to start the server of a data directory. That of the service must not be
// started by hand with sudo, which would run its playbooks as root.
func startCommand(dir string) string {
	if dir == serviceDir {
		return "sudo systemctl enable --now volant"
	}
	return "volant serve --dir " + dir
}

// backupPassphrases returns the passphrase of a backup. It is followed by the forms in which earlier
// releases used it: with the byte order mark or the encoding of its file.
func backupPassphrases(ctx context.Context, p *cli.Session, opt *serveOptions, isNew bool) ([]string, error) {
	var raw []byte
	var err error
	if opt.PassphraseFile == "" {
		raw, err = askPassphrase(ctx, p, isNew)
	} else if raw, err = source.Read(ctx.Done(), p.Absolute(opt.PassphraseFile), cli.MaxPassword); err != nil {
		err = fmt.Errorf("reading the passphrase: %w", err)
	}
	if err != nil {
		return nil, err
	}
	forms := backup.PassphraseForms(raw)
	if forms[0] == "" {
		return nil, &cli.Exit{Code: run.CodeOptions, Err: fmt.Errorf("the first line of %s has no passphrase", cmp.Or(opt.PassphraseFile, "the input"))}
	}
	return forms, nil
}

// askPassphrase prompts for a passphrase, twice if it is new.
func askPassphrase(ctx context.Context, p *cli.Session, isNew bool) ([]byte, error) {
	first, err := p.Passwords().Ask(ctx, "Backup passphrase: ")
	if err == nil && isNew {
		var again string
		if again, err = p.Passwords().Ask(ctx, "Confirm passphrase: "); err == nil && again != strings.TrimPrefix(first, source.BOM) && again != first {
			return nil, errors.New("the passphrases do not match; no backup was written")
		}
	}
	switch {
	case errors.Is(err, io.EOF) || err == nil && first == "":
		return nil, errors.New("a passphrase is required")
	case err != nil:
		return nil, fmt.Errorf("asking for the passphrase: %w", err)
	}
	return []byte(first), nil
}

// reindexServer rebuilds the index of the records, and repairs a damaged database.
func reindexServer(ctx context.Context, j *cli.Session, dir string, _ *serveOptions) error {
	return server.Reindex(ctx, dir, os.Environ(), func(r *backup.Repair) { printRepair(j.Stdout, r) }, func(n, of int) {
		if n == of || n%1000 == 0 {
			_, _ = fmt.Fprintf(j.Stdout, "Indexed %d of %d runs.\n", n, of)
		}
	})
}

// tableNames are the manual's words for tables whose own names differ.
var tableNames = map[string]string{
	"people": "users", "audit": "audit log", "notices": "notifications", "callers": "enrolled hosts", "marks": "acknowledged findings", "days": "daily totals",
}

// printRepair says what a repair has saved and what it has lost.
func printRepair(w io.Writer, r *backup.Repair) {
	var saved, lost []string
	for _, t := range r.Tables {
		entry := fmt.Sprintf("%s (%d)", cmp.Or(tableNames[t.Table], t.Table), t.Rows)
		if !t.Complete {
			lost = append(lost, entry)
		} else if t.Rows > 0 {
			saved = append(saved, entry)
		}
	}
	text := fmt.Sprintf("The database was rebuilt (%s).\n", record.Cell(r.Cause.Error()))
	if r.Kept != "" {
		text += fmt.Sprintf("The damaged file is kept as %s.\n", r.Kept)
	}
	if len(saved) > 0 {
		text += fmt.Sprintf("Fully recovered: %s.\n", strings.Join(saved, ", "))
	}
	switch {
	case len(saved) == 0 && len(lost) == len(r.Tables):
		text += "No data could be recovered: users, tokens, requests and the audit log are lost. Restore them from a backup.\n"
	case len(lost) > 0:
		text += fmt.Sprintf("Partially recovered (number of rows): %s. Restore the rest from a backup.\n", strings.Join(lost, ", "))
	}
	if len(lost) > 0 {
		text += "If no administrator can log in, run: volant serve admin NAME\n" + afterRestore
	}
	_, _ = io.WriteString(w, text) // the repair is done either way
}

// importToServer loads an export, or puts records into the server's directory, which notices
// them by itself.
func importToServer(ctx context.Context, j *cli.Session, dir string, opt *serveOptions) error {
	if path := j.Absolute(opt.Files[0]); len(opt.Files) == 1 && backup.IsExport(path) {
		return importExport(ctx, j, dir, path)
	}
	records := filepath.Join(dir, datadir.Records)
	return runscmd.ImportInto(j, record.Dir(records), opt.Files, func(path string) error { return datadir.Own(dir, path) })
}
