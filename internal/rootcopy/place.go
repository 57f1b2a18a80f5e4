package rootcopy

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"volant/internal/atomicfile"
)

// Place writes a program, for a service of root, to the first of paths where only root can replace it
// and where it can run.
func Place(program []byte, paths ...string) (path string, err error) {
	for _, path = range paths {
		var st unix.Stat_t
		if err = unix.Stat(filepath.Dir(path), &st); err == nil && (st.Uid != 0 || st.Mode&0o022 != 0) {
			err = errors.New("other users can write " + filepath.Dir(path))
			continue
		}
		if err = atomicfile.Write(path, program, atomicfile.Options{Mode: 0o755, Anew: true, Sync: true}); err == nil {
			err = unix.Access(path, unix.X_OK) // fails on a noexec mount
		}
		if err == nil {
			return path, nil
		}
		_ = os.Remove(path)
	}
	return "", err
}

// MakeDir makes a directory of root that others can pass through but not open.
func MakeDir(dir string) error {
	err := os.Mkdir(dir, 0o711)
	existed := os.IsExist(err)
	if err != nil && !existed {
		return err
	}
	var st unix.Stat_t
	if err := unix.Lstat(dir, &st); err != nil || st.Uid != 0 || st.Mode&unix.S_IFMT != unix.S_IFDIR {
		return fmt.Errorf("%s is not a directory that root owns", dir)
	}
	if existed && st.Mode&0o7777 == 0o711 {
		return nil
	}
	if err := os.Chmod(dir, 0o711); err != nil {
		return err
	}
	parent, err := os.Open(filepath.Dir(dir))
	if err != nil {
		return err
	}
	return errors.Join(parent.Sync(), parent.Close())
}
