package harness

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// OpenTempDir is t.TempDir for a directory that every user may enter. Records and plans have no
// diffs of the files in any other.
func OpenTempDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if err := errors.Join(os.Chmod(dir, 0o755), os.Chmod(filepath.Dir(dir), 0o755)); err != nil {
		t.Fatal(err)
	}
	return dir
}
