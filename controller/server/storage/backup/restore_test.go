package backup_test

import (
	"archive/tar"
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"

	"volant/controller/server/storage/backup"
	"volant/controller/server/storage/datadir"
)

// smallBackup returns a backup with a database and a key, whose passphrase is cheap to check.
func smallBackup(t *testing.T) []byte {
	t.Helper()
	dir := t.TempDir()
	_, db := opened(t, dir)
	write(t, filepath.Join(dir, "controller.key"), "key")
	var plain, encrypted bytes.Buffer
	archive := tar.NewWriter(&plain)
	recipient, err := age.NewScryptRecipient(passphrase)
	if err := errors.Join(err, db.Close(), archive.AddFS(os.DirFS(dir)), archive.Close()); err != nil {
		t.Fatal(err)
	}
	recipient.SetWorkFactor(4)
	w, err := age.Encrypt(&encrypted, recipient)
	if err == nil {
		_, err = w.Write(zstd.EncodeTo(nil, plain.Bytes()))
		err = errors.Join(err, w.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	return encrypted.Bytes()
}

func TestRestoreFinishesKilledRestore(t *testing.T) {
	file := smallBackup(t)
	for name, left := range map[string][]string{
		"while unpacking": {".restoring/volant.db"},
		"between renames": {".restoring/volant.db", "controller.key"},
		"after all, used": {"volant.db", "volant.db-wal", "controller.key"},
	} {
		dir := t.TempDir()
		if err := os.Mkdir(filepath.Join(dir, datadir.Restoring), 0o700); err != nil {
			t.Fatal(err)
		}
		for _, path := range left {
			write(t, filepath.Join(dir, path), "earlier")
		}
		if _, err := backup.Restore(t.Context(), bytes.NewReader(file), dir, "wrong"); !errors.Is(err, backup.ErrPassphrase) || datadir.Check(dir, true) == nil {
			t.Errorf("%s: got %v, want ErrPassphrase and a directory that is still refused", name, err)
		}
		r, err := backup.Restore(t.Context(), bytes.NewReader(file), dir, "wrong", passphrase)
		key, _ := os.ReadFile(filepath.Join(dir, "controller.key"))
		if err := errors.Join(err, datadir.Check(dir, true)); err != nil || string(key) != "key" || datadir.Has(dir, "volant.db-wal") {
			t.Errorf("%s: key %q, %v; want only the files of the backup", name, key, err)
		}
		if len(left) > 1 && !datadir.Has(r.Replaced, "controller.key") {
			t.Errorf("%s: expected the earlier files in %q", name, r.Replaced)
		}
	}
}

func TestCutBackupIsRefused(t *testing.T) {
	file := smallBackup(t)
	for _, size := range []int{1, 21, 60, 140, 160, 200, len(file) / 2, len(file) - 1} {
		dir := t.TempDir()
		_, err := backup.Restore(t.Context(), bytes.NewReader(file[:size]), dir, passphrase)
		if left, _ := os.ReadDir(dir); !errors.Is(err, backup.ErrDamaged) || len(left) > 0 {
			t.Errorf("%d bytes: got %v and %v, want ErrDamaged and an empty directory", size, err, left)
		}
	}
}
