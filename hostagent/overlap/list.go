package overlap

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"volant/internal/filelock"
	"volant/stage"
	"volant/wire"
)

const (
	slotSize = 16      // bytes of a process
	noSlot   = -1      // of a process that could not be noted
	maxList  = 4 << 20 // bytes that are read of a list
	// createdWithin is how long a file without a header counts as being created.
	createdWithin = time.Minute
)

// header is the first line of a list, as JSON. The slots follow, in big-endian byte order.
type header struct {
	Run  wire.JobRun `json:"run"`
	Boot string      `json:"boot"`
}

// list is the file with the processes of one session, which keeps it locked. Slots are overwritten
// in place, so a sub-task costs two small writes, and the file does not grow with the run.
type list struct {
	file  *os.File
	start int64 // of the first slot
	slots []process
	free  []int
}

// add stores a process. It returns noSlot with an error.
func (l *list) add(p process) (slot int, err error) {
	if last := len(l.free) - 1; last >= 0 {
		slot, l.free = l.free[last], l.free[:last]
	} else {
		slot, l.slots = len(l.slots), append(l.slots, process{})
	}

	if err := l.set(slot, p); err != nil {
		l.remove(slot)
		return noSlot, err
	}
	return slot, nil
}

func (l *list) remove(slot int) {
	if slot == noSlot {
		return
	}
	_ = l.set(slot, process{}) // after a failure, the next run waits until this session has ended
	l.free = append(l.free, slot)
}

func (l *list) set(slot int, p process) error {
	l.slots[slot] = p
	b, err := binary.Append(nil, binary.BigEndian, p)
	if err == nil {
		_, err = l.file.WriteAt(b, l.start+int64(slot)*slotSize)
	}
	return err
}

// close removes the file, unless one of its processes still works.
func (l *list) close() {
	_ = l.file.Close() // first, because NFS keeps a removed file while it is open
	if firstWorking(l.slots) == 0 {
		_ = os.Remove(l.file.Name())
	}
}

// firstWorking returns the PID of a working process, or 0. It prefers the latest, since that is
// the task's program and not the agent.
func firstWorking(slots []process) int {
	for _, p := range slices.Backward(slots) {
		if pid := p.working(); pid != 0 {
			return pid
		}
	}
	return 0
}

// directory has the lists of one user.
type directory string

// directoryIn has the UID in its name, because the parent of a transient agent may be /tmp.
func directoryIn(parent string) directory {
	return directory(filepath.Join(parent, "volant-running-"+strconv.Itoa(os.Getuid())))
}

// verify returns an error unless the directory exists and only this user can write to it.
func (d directory) verify() error {
	var st unix.Stat_t
	if err := unix.Lstat(string(d), &st); err != nil {
		return err
	}
	if st.Mode&unix.S_IFMT != unix.S_IFDIR || int(st.Uid) != os.Getuid() || st.Mode&0o022 != 0 {
		return errors.New("it is not a private directory of this user")
	}
	return nil
}

func (d directory) removeIfEmpty() { _ = unix.Rmdir(string(d)) }

// create makes a list, and the directory if needed.
func (d directory) create(h header) (*list, error) {
	line, err := json.Marshal(h)
	if err != nil {
		return nil, fmt.Errorf("encoding the header: %w", err)
	}
	line = append(line, '\n')

	file, err := d.createFile()
	if err != nil {
		return nil, err
	}
	if err = filelock.Hold(file); err == nil {
		_, err = file.Write(line)
	}
	if err != nil {
		return nil, errors.Join(err, file.Close(), os.Remove(file.Name()))
	}
	return &list{file: file, start: int64(len(line))}, nil
}

func (d directory) createFile() (file *os.File, err error) {
	for range 10 { // a session that ends removes the empty directory
		if err = os.Mkdir(string(d), 0o700); err == nil || errors.Is(err, fs.ErrExist) {
			err = d.verify()
		}
		if err == nil {
			file, err = os.CreateTemp(string(d), "run-")
		}
		if !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	return file, err
}

// activity is a run that has a task in progress.
type activity struct {
	header
	pid int
}

// inProgress returns the runs that have a task in progress. It removes the lists that killed
// processes have left, once their tasks have ended.
func (d directory) inProgress() (found []activity) {
	if d.verify() != nil {
		return nil
	}
	entries, _ := os.ReadDir(string(d)) // a session that ends may have removed it
	for _, entry := range entries {
		path := filepath.Join(string(d), entry.Name())
		a, needed := examine(path)
		if a.pid != 0 {
			found = append(found, a)
		} else if !needed {
			_ = os.Remove(path)
		}
	}
	d.removeIfEmpty()
	return found
}

// examine reads a list. needed reports whether a session may still write to it.
func examine(path string) (a activity, needed bool) {
	file, err := os.Open(path)
	if err != nil {
		return a, true
	}
	defer file.Close() //nolint:errcheck // it is only read

	needed = filelock.Held(file) // before reading, since the session may add a process and be killed
	content, err := io.ReadAll(io.LimitReader(file, maxList))
	if err != nil {
		return a, true
	}
	line, rest, _ := bytes.Cut(content, []byte("\n"))
	if json.Unmarshal(line, &a.header) != nil {
		st, err := file.Stat()
		return activity{}, needed || err != nil || time.Since(st.ModTime()) < createdWithin
	}

	slots := make([]process, len(rest)/slotSize)
	if _, err := binary.Decode(rest, binary.BigEndian, slots); err == nil && a.Boot == stage.BootID() {
		a.pid = firstWorking(slots)
	}
	return a, needed
}
