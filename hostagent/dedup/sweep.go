package dedup

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"volant/stage"
	"volant/wire/frame"
)

// journalAge is how long results wait to be collected.
const journalAge = 24 * time.Hour

// uptime is how long the machine is up, suspended or not.
func uptime() time.Duration {
	var ts unix.Timespec
	if unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts) != nil {
		return 0 // unknown counts as just booted: nothing is removed
	}
	return time.Duration(ts.Nano())
}

// Sweep removes journals that were not collected for journalAge, except those whose file
// names are in keep. Before it removes the first one, it gives the directory a new id,
// which it returns.
func Sweep(dir string, keep map[string]bool) (id string, err error) {
	return sweep(dir, time.Now(), stage.BootID(), uptime(), keep)
}

// sweep is Sweep at a given time. The new id keeps the controller from taking the absence
// of a record as proof that a sub-task never ran.
//
// The clock may have been set, so the times of the file alone do not count. The machine
// must be up for journalAge, and the file's last header must be as old, measured since
// boot.
func sweep(dir string, now time.Time, boot string, up time.Duration, keep map[string]bool) (id string, err error) {
	if up < journalAge {
		return "", nil
	}
	files, _ := filepath.Glob(filepath.Join(dir, "*"+Suffix))
	for _, f := range files {
		st, err := os.Stat(f)
		if err != nil || now.Sub(st.ModTime()) <= journalAge || keep[filepath.Base(f)] {
			continue
		}
		if h := lastHeader(f); h.Boot != "" && h.Boot == boot && up-time.Duration(h.Up) <= journalAge+headerEvery {
			continue
		}
		if id == "" {
			if id, err = newID(dir); err != nil {
				return "", err // nothing is removed
			}
		}
		_ = os.Remove(f)
	}
	return id, nil
}

// lastHeader is the last header of a journal that can be read; empty where there
// is none.
func lastHeader(path string) (last record) {
	f, err := os.Open(path)
	if err != nil {
		return last
	}
	defer f.Close()
	var head [9]byte
	for off := int64(0); ; {
		if _, err := f.ReadAt(head[:], off); err != nil {
			return last
		}
		off += int64(len(head))
		n, kind := int64(binary.BigEndian.Uint32(head[:4])), recordKind(head[8])
		if n > maxRecord {
			return last
		}
		if kind == recHeader {
			body := make([]byte, n)
			var r record
			if _, err := f.ReadAt(body, off); err != nil || recordSum(kind, body) != binary.BigEndian.Uint32(head[4:8]) || frame.Unmarshal(body, &r) != nil {
				return last
			}
			last = r
		}
		off += n
	}
}
