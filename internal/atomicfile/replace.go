package atomicfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// Replace writes one of Volant's own files, with exactly this mode. Readers see the old content or
// the new one, never a part. Unlike Write it replaces a symbolic link.
func Replace(path string, data []byte, mode fs.FileMode) error {
	f, err := (&target{path: filepath.Clean(path)}).temporary(0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if mode != 0o600 {
		err = errors.Join(err, f.Chmod(mode))
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		_ = os.Remove(f.Name())
	}
	return err
}
