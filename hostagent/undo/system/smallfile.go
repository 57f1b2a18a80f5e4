package system

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"volant/hostagent/undo/resource"
	"volant/internal/atomicfile"
)

// smallFile is a regular file in memory.
type smallFile struct {
	Exists   bool
	Mode     fs.FileMode
	UID, GID int
	Data     []byte

	attributes resource.State // in a snapshot
}

func readSmall(name string) (smallFile, error) {
	f, err := os.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if errors.Is(err, os.ErrNotExist) {
		return smallFile{}, nil
	}
	if err != nil {
		return smallFile{}, err
	}
	defer f.Close() //nolint:errcheck // only read
	info, err := f.Stat()
	if err != nil {
		return smallFile{}, err
	}
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok || !info.Mode().IsRegular() {
		return smallFile{}, fmt.Errorf("%s is not a regular file", name)
	}
	data, err := readAll(f)
	return smallFile{Exists: true, Mode: info.Mode().Perm(), UID: int(st.Uid), GID: int(st.Gid), Data: data}, err
}

func (f smallFile) write(name string) error {
	if !f.Exists {
		if err := os.Remove(name); !errors.Is(err, os.ErrNotExist) {
			return err
		}
		return nil
	}
	if err := atomicfile.Write(name, f.Data, atomicfile.Options{Mode: 0o600, Sync: true}); err != nil {
		return err
	}
	return errors.Join(os.Chown(name, f.UID, f.GID), os.Chmod(name, f.Mode))
}
