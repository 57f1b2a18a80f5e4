package system

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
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

// write gives a file the content, mode and owner of f. It keeps its extended attributes, such as the SELinux
// label. A missing file gets those of the state like.
func (f smallFile) write(ctx context.Context, name string, like resource.State) error {
	if !f.Exists {
		if err := os.Remove(name); !errors.Is(err, os.ErrNotExist) {
			return err
		}
		return nil
	}
	return files.Write(ctx, name, f.Data, like, f.Mode, f.UID, f.GID)
}
