package files

import (
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/resource"
)

// Modified is the type and the modification time of a file. The zero value means absent.
type Modified struct {
	_    struct{} `cbor:",toarray"`
	Type uint32   // the S_IFMT bits of st_mode
	Time [2]int64 // seconds and nanoseconds
}

// ModifiedIn returns the Modified of a state.
func ModifiedIn(s resource.State) Modified {
	f, _ := decode(s)
	return Modified{Type: f.kind(), Time: f.Mtime}
}

// ModifiedNow returns the Modified of the file at a path. A final link is not followed.
func ModifiedNow(path string) Modified {
	var h handle
	if unix.Lstat(path, &h.st) != nil {
		return Modified{}
	}
	return Modified{Type: h.kind(), Time: h.status().Mtime}
}

// Earlier reports whether m is the earlier time.
func (m Modified) Earlier(other Modified) bool {
	return time.Unix(m.Time[0], m.Time[1]).Before(time.Unix(other.Time[0], other.Time[1]))
}

// SetModified gives a file a modification time, if it has that type. The path must have no links
// in its directory.
func SetModified(path string, m Modified) error {
	dir, err := holdDir(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer dir.close()

	h, err := hold(dir.fd, filepath.Base(path))
	if err != nil {
		return err
	}
	defer h.close()
	if h.kind() != m.Type {
		return errChanged
	}
	return unix.UtimesNano(h.path(), []unix.Timespec{{Nsec: unix.UTIME_OMIT}, timespec(m.Time)})
}
