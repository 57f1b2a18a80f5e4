package record

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"volant/internal/filelock"
	"volant/internal/platform"
)

// Some runs of a server work as users who cannot see its records. The server then creates the record
// and passes the open file to the run. The server's data about such a run takes precedence over the
// record, because anyone who can change the playbooks can write anything there.

// startedAfter follows the name of such a record.
const startedAfter = ".started"

// These environment variables describe a run's record: its file descriptor, and the start time of the
// run, from which the record's name is derived.
const (
	FileVariable  = "VOLANT_RECORD_FILE"
	BegunVariable = "VOLANT_RECORD_BEGUN"
)

// Started is what a server knows of a run that works as another user.
type Started struct {
	Job     string    `json:"job"`
	Request int64     `json:"request"`
	User    string    `json:"user"` // who asked for the run
	Begun   time.Time `json:"begun"`
}

// correct overwrites the fields of a line with the server's data, and rejects lines that no run
// writes, as for received records.
func (s *Started) correct(l Line) error {
	if run, ok := l.(*Run); ok {
		run.Job, run.Request, run.User, run.Begun = s.Job, s.Request, s.User, s.Begun
	}
	return plausible(l)
}

// Begin makes the record of a run that works as another user. It is locked from the
// beginning, and until the run ends, which gets the file.
func (d Dir) Begin(id string, s Started) (f *os.File, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("creating the run record: %w", err)
		}
	}()
	if err := os.MkdirAll(string(d), 0o700); err != nil {
		return nil, err
	}
	b, err := json.Marshal(s)
	if err != nil {
		return nil, err
	}
	path := d.Path(id)
	// The record becomes visible only after it is locked and its owner is recorded.
	if f, err = os.OpenFile(path+".new", os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600); err != nil {
		return nil, err
	}
	if err = filelock.TryLock(f); err == nil {
		err = writeNew(path+startedAfter, b)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close(), os.Remove(path+".new"))
	}
	// The open file keeps its last name, and change notifications use that name.
	if err = moveNew(path+".new", path); err != nil {
		return nil, errors.Join(err, f.Close(), os.Remove(path+".new"), os.Remove(path+startedAfter))
	}
	return f, nil
}

// moveNew renames a file, and fails if the new name exists.
func moveNew(from, to string) error {
	err := platform.RenameNew(from, to)
	if !errors.Is(err, unix.EINVAL) && !errors.Is(err, unix.ENOSYS) {
		return err
	}
	if _, err := os.Lstat(to); !errors.Is(err, fs.ErrNotExist) { // as well as this file system can do
		return errors.Join(fs.ErrExist, err)
	}
	return os.Rename(from, to)
}

// writeNew writes a file that must not exist yet.
func writeNew(path string, text []byte) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	return errors.Join(err, f.Close())
}

// Discard removes the record of a run that did not begin.
func (d Dir) Discard(id string) error {
	return errors.Join(os.Remove(d.Path(id)), os.Remove(d.Path(id)+startedAfter))
}

// started returns the server's data about the run of a record, or nil if there is only the record.
func started(path string) *Started {
	b, err := os.ReadFile(path + startedAfter)
	if err != nil {
		return nil
	}
	s := &Started{}
	if json.Unmarshal(b, s) != nil {
		s = &Started{} // then it belongs to no job
	}
	return s
}

// Started reports whether the run of a record works as another user, and for which job.
func (d Dir) Started(id string) *Started { return started(d.Path(id)) }

// OpenFile is Open for a record that a server has made, see Begin. What belongs to it, such as
// facts, comes into dir.
func (r *Recorder) OpenFile(f *os.File, dir string) error {
	return r.open(dir, func() (*writer, error) {
		// A server that was restarted finds the process by this lock.
		if err := unix.FcntlFlock(f.Fd(), unix.F_SETLK, &unix.Flock_t{Type: unix.F_WRLCK}); err != nil {
			return nil, fmt.Errorf("creating the run record: %w", err)
		}
		return newWriter(f)
	})
}
