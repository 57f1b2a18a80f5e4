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
	return ReplaceWith(path, mode, func(f *os.File) error {
		_, err := f.Write(data)
		return err
	})
}

// ReplaceWith is Replace for the content that write puts into the new file, which it must not
// close. If write fails, the old file stays. Neither function waits for the disk.
func ReplaceWith(path string, mode fs.FileMode, write func(*os.File) error) error {
	f, err := (&target{path: filepath.Clean(path)}).temporary(0o600)
	if err != nil {
		return err
	}
	err = write(f)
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
