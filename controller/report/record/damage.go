package record

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// DamagedError says that the bytes of a record are not those that a run writes.
type DamagedError struct {
	ID     string // the name of the file, without Suffix
	Offset int64  // of the segment
	Cause  error
}

// Error implements error.
func (e *DamagedError) Error() string {
	return fmt.Sprintf("the record %s is damaged at byte %d: %s", e.ID, e.Offset, e.Cause)
}

// Unwrap returns the cause.
func (e *DamagedError) Unwrap() error { return e.Cause }

// IsDamaged reports whether err is a DamagedError.
func IsDamaged(err error) bool { return errors.As(err, new(*DamagedError)) }

// damaged describes an error in the segment at offset. Errors of the file system and of the
// format's version are returned as they are.
func (r *Reader) damaged(offset int64, err error) error {
	if err == nil || errors.As(err, new(*fs.PathError)) || errors.Is(err, errLaterRelease) {
		return err
	}
	return &DamagedError{strings.TrimSuffix(filepath.Base(r.f.Name()), Suffix), offset, err}
}

// Incomplete says what the record lacks and why; "" if it lacks nothing or has no end.
func (e *End) Incomplete() string {
	if e == nil || e.Lost == 0 {
		return ""
	}
	cause := ""
	if e.LostCause != "" {
		cause = " (" + clip(e.LostCause) + ")"
	}
	return fmt.Sprintf("This record is incomplete: %d lines could not be written%s. The outcome and the recap cover the whole run.", e.Lost, cause)
}

// ErrExists says that a directory already has a record that the imported one does not improve on.
var ErrExists = errors.New("the run is already recorded")

// Import copies a record from elsewhere into the directory. It replaces an earlier copy that is
// cut off or damaged. prepare gets the new file before it has its final name. whole is false if
// the record has no end.
func (d Dir) Import(path string, prepare func(path string) error) (id string, whole bool, err error) {
	in, err := Open(path)
	if err != nil {
		return "", false, err
	}
	defer in.Close() //nolint:errcheck // only read
	if id, whole, err = in.check(); err != nil {
		return "", false, err
	}
	if old, err := Open(d.Path(id)); err == nil {
		replace := in.supersedes(old, whole)
		_ = old.Close()
		if !replace { // only read
			return id, false, ErrExists
		}
	} else if !errors.Is(err, fs.ErrNotExist) {
		return id, false, err
	}
	temporary := filepath.Join(string(d), ".import-"+id)
	out, err := os.OpenFile(temporary, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return id, false, err
	}
	_, err = io.Copy(out, io.NewSectionReader(in.f, 0, in.offset)) // the segments that were checked
	if err = errors.Join(err, out.Sync(), out.Close(), prepare(temporary)); err == nil {
		err = os.Rename(temporary, d.Path(id))
	}
	if err != nil {
		return id, false, errors.Join(err, os.Remove(temporary))
	}
	return id, whole, nil
}

// check reads all lines of a file that may come from elsewhere. It returns the name of its run,
// and whether the file ends with the end of that run.
func (r *Reader) check() (id string, whole bool, err error) {
	for {
		l, err := r.Next()
		if err != nil {
			return "", false, err
		}
		if run, ok := l.(*Run); ok && id == "" {
			if id = run.ID; !idForm.MatchString(id) {
				return "", false, fmt.Errorf("%q is not a valid run ID", clip(id))
			}
		} else if id == "" && l == nil {
			return "", false, r.damaged(0, errors.New("it is empty or truncated before its first line"))
		} else if id == "" {
			return "", false, errNoRecord
		}
		if l == nil {
			return id, lastSegment(r.f, r.offset) >= 0, nil
		}
	}
}

// supersedes reports whether r, which is checked, should replace old: r continues it, or it
// is damaged and r is whole.
func (r *Reader) supersedes(old *Reader, whole bool) bool {
	if old.Writing() {
		return false
	}
	if _, _, err := old.check(); err != nil {
		return whole && IsDamaged(err)
	}
	if old.offset >= r.offset {
		return false
	}
	a, b := make([]byte, 64<<10), make([]byte, 64<<10)
	for at := int64(0); at < old.offset; at += int64(len(a)) {
		n := min(int64(len(a)), old.offset-at)
		_, aerr := old.f.ReadAt(a[:n], at)
		if _, berr := r.f.ReadAt(b[:n], at); aerr != nil || berr != nil || !bytes.Equal(a[:n], b[:n]) {
			return false
		}
	}
	return true
}
