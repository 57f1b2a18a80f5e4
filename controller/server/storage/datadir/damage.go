package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"volant/controller/report/record"
	"volant/internal/platform"
)

// Entries that exist in the directory while a command is unfinished.
const (
	// Restoring has the files of a backup until all of them are checked and in place.
	Restoring = ".restoring"
	// Importing is an empty file that exists while an export is loaded.
	Importing = ".import-unfinished"
)

// Has reports whether the directory has an entry of this name.
func Has(dir, name string) bool {
	_, err := os.Lstat(filepath.Join(dir, name))
	return err == nil
}

// CheckRestored returns an error if a restore into the directory has not finished.
func CheckRestored(dir string) error {
	if !Has(dir, Restoring) {
		return nil
	}
	return fmt.Errorf("a restore into %s has not finished, so its data is incomplete: run `volant serve restore` again; "+
		"or remove %s to use the directory as it is", dir, filepath.Join(dir, Restoring))
}

// minDatabase is the size of the smallest SQLite page. SQLite may take a shorter file for a new one.
const minDatabase = 512

// LostDatabase says "missing" or "empty" if the directory had an SQLite database that is gone,
// and "" otherwise. Records alone do not show that: runs write them before any server starts.
// It must be called before Lock, whose file shows that a server was here.
func LostDatabase(dir string) string {
	st, err := os.Stat(filepath.Join(dir, Database))
	if err == nil && st.Size() >= minDatabase || err != nil && !errors.Is(err, os.ErrNotExist) {
		return ""
	}
	ids, _ := record.Dir(filepath.Join(dir, Records)).IDs() // the server reports an unreadable directory itself
	wal, lock := Has(dir, Database+"-wal"), Has(dir, lockName)
	switch {
	case err == nil && (wal || lock || len(ids) > 0 || st.Size() > 0):
		return "empty"
	case err != nil && (wal || len(ids) > 0 && lock):
		return "missing"
	}
	return ""
}

// Check returns an error if the directory has lost data, so that a server would start as if it
// were new. It must be called before Lock.
func Check(dir string, sqlite bool) error {
	if err := CheckRestored(dir); err != nil || !sqlite {
		return err
	}
	if lost := LostDatabase(dir); lost != "" && !Has(dir, Importing) {
		return fmt.Errorf("%s is %s, but the directory was used by a server: put the file back, or restore a backup into a new directory; "+
			"`volant serve reindex` creates a new database from the records, without users and tokens", filepath.Join(dir, Database), lost)
	}
	return nil
}

// minFree is the space that a run needs to start its record and to store its end.
const minFree = 256 << 10

// Full reports whether the directory's file system has no space for another record.
func Full(dir string) bool {
	var disk unix.Statfs_t
	if unix.Statfs(dir, &disk) != nil {
		return false
	}
	return platform.Lacks(&disk, minFree) || (disk.Files > 0 && disk.Ffree == 0)
}
