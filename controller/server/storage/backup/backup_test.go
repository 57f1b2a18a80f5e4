package backup_test

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/backup"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/secrets"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
)

const passphrase = "correct horse"

// opened is the history of a data directory.
func opened(t *testing.T, dir string) (*runindex.History, *store.DB) {
	t.Helper()
	db, err := storetest.OpenFile(t, filepath.Join(dir, datadir.Database))
	if err != nil {
		t.Fatal(err)
	}
	return runindex.New(db, record.Dir(filepath.Join(dir, datadir.Records))), db
}

func write(t *testing.T, path, text string) {
	t.Helper()
	err := os.MkdirAll(filepath.Dir(path), 0o700)
	if err == nil {
		err = os.WriteFile(path, []byte(text), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// TestBackupDuringRunsRestores makes a backup while runs are added, and restores it elsewhere.
func TestBackupDuringRunsRestores(t *testing.T) {
	dir := t.TempDir()
	h, db := opened(t, dir)
	begun := time.Now().Add(-time.Hour)
	add := func(ctx context.Context, n int) (string, error) {
		id, err := sample.Write(string(h.Records()), sample.Run{
			Begun: begun.Add(time.Duration(n) * time.Second), Hosts: []string{"web1", "web2"}, Tasks: []sample.Task{{Name: "Configure"}},
			Facts: func(string) map[string]string { return map[string]string{"kernel": "6.12"} },
		})
		if err == nil {
			err = h.Add(ctx, id)
		}
		return id, err
	}
	var before []string
	for n := range 20 {
		id, err := add(t.Context(), n)
		if err != nil {
			t.Fatal(err)
		}
		before = append(before, id)
	}
	write(t, filepath.Join(dir, "controller.key"), "secret key")
	write(t, filepath.Join(dir, ".ssh", "id_ed25519"), "secret key") // it may be the home of the server's user
	write(t, filepath.Join(dir, "records", ".import-x"), "scratch")
	write(t, filepath.Join(dir, "projects", "infra", "site.yml"), "fetched from git")
	if err := os.Symlink(filepath.Join(dir, "controller.key"), filepath.Join(dir, "server.yml")); err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	written := make(chan error, 1)
	go func() { // ends with cancel
		for n := 20; ; n++ {
			time.Sleep(10 * time.Millisecond) // paces the writes during the backup
			if _, err := add(ctx, n); err != nil || ctx.Err() != nil {
				if ctx.Err() != nil {
					err = nil
				}
				written <- err
				return
			}
		}
	}()
	var file bytes.Buffer
	files, err := backup.Write(t.Context(), dir, &file, passphrase)
	cancel()
	if err = errors.Join(err, <-written, db.Close()); err != nil {
		t.Fatal(err)
	}
	if left, _ := filepath.Glob(filepath.Join(dir, ".backup-*")); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
	if bytes.Contains(file.Bytes(), []byte("secret key")) {
		t.Error("the backup is not encrypted")
	}

	elsewhere := filepath.Join(t.TempDir(), "new")
	got, err := backup.Restore(t.Context(), bytes.NewReader(file.Bytes()), elsewhere, passphrase)
	if err != nil || got.Files != files {
		t.Fatalf("%d files of %d: %v", got.Files, files, err)
	}
	restored, rdb := opened(t, elsewhere)
	defer func() {
		if err := rdb.Close(); err != nil {
			t.Error(err)
		}
	}()
	if at, err := rdb.LatestRestore(t.Context()); at.IsZero() || err != nil {
		t.Errorf("expected the database to know of its restore, got %v and %v", at, err)
	}
	stale, err := restored.Stale(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, id := range stale { // as a server does when it starts
		if id <= before[len(before)-1] {
			t.Errorf("%s was there before the backup, and is not in its index", id)
		}
		if err := restored.Add(t.Context(), id); err != nil && !errors.Is(err, runindex.ErrRecord) { // half written when it was copied
			t.Error(err)
		}
	}
	for _, id := range before {
		if r, err := restored.Records().Read(id); err != nil || r.End == nil || len(r.Facts) != 2 {
			t.Errorf("the record %s: %v", id, err)
		}
	}
	runs, err := restored.Index.Runs(t.Context(), model.RunQuery{})
	if err != nil || len(runs) < len(before) {
		t.Errorf("%d runs, %v", len(runs), err)
	}
	for _, name := range []string{"controller.key", "server.yml", ".ssh/id_ed25519"} {
		if text, err := os.ReadFile(filepath.Join(elsewhere, name)); string(text) != "secret key" {
			t.Errorf("%s: %q, %v", name, text, err)
		}
	}
	for _, name := range []string{"records/.import-x", "projects"} {
		if _, err := os.Stat(filepath.Join(elsewhere, name)); err == nil {
			t.Errorf("%s is in the backup", name)
		}
	}

	for _, c := range []struct {
		what  string
		file  []byte
		with  string
		dir   string
		wants error
	}{
		{"another passphrase", file.Bytes(), "wrong", "a", backup.ErrPassphrase},
		{"a byte changed", changed(file.Bytes()), passphrase, "b", backup.ErrDamaged},
		{"cut", file.Bytes()[:file.Len()-100], passphrase, "c", backup.ErrDamaged},
		{"another file", []byte("%PDF-1.4 nothing of ours\n"), passphrase, "d", backup.ErrNoBackup},
		{"no file", nil, passphrase, "e", backup.ErrNoBackup},
		{"a directory that has something", file.Bytes(), passphrase, elsewhere, backup.ErrNotEmpty},
	} {
		to := c.dir
		if !filepath.IsAbs(to) {
			to = filepath.Join(t.TempDir(), to)
		}
		if _, err := backup.Restore(t.Context(), bytes.NewReader(c.file), to, c.with); !errors.Is(err, c.wants) {
			t.Errorf("%s: %v", c.what, err)
		}
		if left, err := os.ReadDir(to); to != elsewhere && (err != nil || len(left) > 0) {
			t.Errorf("%s: it leaves %v, %v", c.what, left, err)
		}
	}
}

func changed(b []byte) []byte {
	b = bytes.Clone(b)
	b[len(b)/2] ^= 1
	return b
}

// TestForeignArchivesAreRefused: names and kinds of files that no backup has are refused.
func TestForeignArchivesAreRefused(t *testing.T) {
	for _, h := range []tar.Header{
		{Typeflag: tar.TypeReg, Name: "../outside", Size: 1},
		{Typeflag: tar.TypeReg, Name: "/etc/cron.d/x", Size: 1},
		{Typeflag: tar.TypeSymlink, Name: "link", Linkname: "/etc"},
		{Typeflag: tar.TypeLink, Name: "link", Linkname: "/etc/passwd"},
		{Typeflag: tar.TypeFifo, Name: "pipe"},
	} {
		parent := t.TempDir()
		_, err := backup.Restore(t.Context(), sealed(t, &h), filepath.Join(parent, "new"), passphrase)
		if !errors.Is(err, backup.ErrDamaged) {
			t.Errorf("%s: %v", h.Name, err)
		}
		if left, _ := filepath.Glob(filepath.Join(parent, "*", "*")); len(left) > 0 {
			t.Errorf("%s: left behind: %v", h.Name, left)
		}
	}
	huge := &tar.Header{Typeflag: tar.TypeReg, Name: "huge", Size: 1 << 50}
	if _, err := backup.Restore(t.Context(), sealed(t, huge), filepath.Join(t.TempDir(), "new"), passphrase); err == nil || !strings.Contains(err.Error(), "not enough disk space") {
		t.Errorf("a file larger than the disk: %v", err)
	}
}

// sealed is an archive with one file, which need not have its content.
func sealed(t *testing.T, h *tar.Header) io.Reader {
	t.Helper()
	recipient, err := age.NewScryptRecipient(passphrase)
	if err != nil {
		t.Fatal(err)
	}
	recipient.SetWorkFactor(10)
	var b bytes.Buffer
	a, err := age.Encrypt(&b, recipient)
	if err != nil {
		t.Fatal(err)
	}
	z, err := zstd.NewWriter(a)
	if err != nil {
		t.Fatal(err)
	}
	w := tar.NewWriter(z)
	err = w.WriteHeader(h)
	if err == nil && h.Size == 1 {
		_, err = w.Write([]byte{1})
	}
	if err = errors.Join(err, w.Flush()); err != nil && h.Size < 2 {
		t.Fatal(err)
	}
	if err := errors.Join(z.Close(), a.Close()); err != nil {
		t.Fatal(err)
	}
	return &b
}

// TestRestoreKeepsSealedSecrets: a restored server opens them, wherever their key was.
func TestRestoreKeepsSealedSecrets(t *testing.T) {
	dir, elsewhere := t.TempDir(), filepath.Join(t.TempDir(), "new")
	_, db := opened(t, dir)
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(dir, settings.Name), "seal_key: "+filepath.Join(t.TempDir(), "key")+"\nprojects: {infra: {path: .}}\n")
	set, err := settings.Read(dir)
	if err != nil {
		t.Fatal(err)
	}
	sealed := secrets.NewSealed(dir, set)
	if err := sealed.Change(func(all map[string]secrets.Entry) error {
		all["deploy"] = secrets.Entry{Projects: []string{"infra"}, Text: []byte("walnut")}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	var file bytes.Buffer
	if _, err := backup.Write(t.Context(), dir, &file, passphrase); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(sealed.Key()); err != nil { // another machine
		t.Fatal(err)
	}
	if _, err := backup.Restore(t.Context(), &file, elsewhere, passphrase); err != nil {
		t.Fatal(err)
	}
	if set, err = settings.Read(elsewhere); err != nil {
		t.Fatal(err)
	}
	if text, err := secrets.New(elsewhere, set, nil).Read(t.Context(), "infra", "deploy"); err != nil || text != "walnut" {
		t.Errorf("after the restore: %q, %v", text, err)
	}
	if _, err := backup.Write(t.Context(), dir, io.Discard, passphrase); err == nil {
		t.Error("a backup without the key was made")
	}
}

// server.yml can name programs in the data directory, as with relay.admit or the command of a secret.
func TestProgramsStayExecutable(t *testing.T) {
	dir, restored := t.TempDir(), t.TempDir()
	_, db := opened(t, dir)
	write(t, filepath.Join(dir, "admit"), "#!/bin/sh\n")
	write(t, filepath.Join(dir, "controller.key"), "secret key")
	var file bytes.Buffer
	err := errors.Join(db.Close(), os.Chmod(filepath.Join(dir, "admit"), os.ModeSetuid|0o755))
	if err == nil {
		_, err = backup.Write(t.Context(), dir, &file, passphrase)
	}
	if err == nil {
		_, err = backup.Restore(t.Context(), &file, restored, passphrase)
	}
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]os.FileMode{"admit": 0o700, "controller.key": 0o600} {
		st, err := os.Stat(filepath.Join(restored, name))
		if err != nil {
			t.Fatal(err)
		}
		if st.Mode() != want {
			t.Errorf("expected %s to have the mode %v, got %v", name, want, st.Mode())
		}
	}
}
