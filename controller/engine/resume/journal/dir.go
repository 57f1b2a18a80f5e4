package journal

import (
	"crypto/ed25519"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/internal/filelock"
	"volant/wire"
)

// Run is one run that a directory has a file of.
type Run struct {
	Name    string
	Header  *Header
	End     *End // nil: broken off, or going on
	Running bool
	Results int
	Size    int64
	Changed time.Time // when it was last written
	Err     error     // why the file cannot be read

	Unconfirmed bool // a host reverts the run (--revert-on-lockout), so it cannot be resumed
}

// RunID makes the id of a run that begins now. Names begin with the second and go on with the
// id, whose beginning keeps those of one second in order.
func RunID(begun time.Time) wire.RunID {
	id := wire.NewRunID()
	binary.BigEndian.PutUint16(id[:], uint16(begun.Nanosecond()>>14))
	return id
}

// Name makes the name of a run: when it began, and a few digits of its id. Schedules start many
// runs in the same instant, so the number of the server's request follows, unless it is 0.
func Name(begin time.Time, run wire.RunID, request int64) string {
	name := begin.UTC().Format("20060102-150405-") + run.String()[:4]
	if request > 0 {
		name += fmt.Sprintf("%04x", uint16(request))
	}
	return name
}

// OfJob reports whether Name has made a name for the request of a server.
func OfJob(name string) bool { return len(name) == len(Name(time.Time{}, wire.RunID{}, 1)) }

// List reads a directory's runs, the newest first. A directory that does not
// exist has none.
func List(dir string, key ed25519.PrivateKey) ([]*Run, error) {
	names, err := Names(dir)
	var out []*Run
	for _, name := range names {
		out = append(out, read(filepath.Join(dir, name+Suffix), name, key))
	}
	return out, err
}

// Names are those of a directory's runs, the newest first: a name says when its
// run began. No file is opened.
func Names(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("listing runs: %w", err)
	}
	var names []string
	for _, e := range entries {
		if name, ok := strings.CutSuffix(e.Name(), Suffix); ok && e.Type().IsRegular() {
			names = append(names, name)
		}
	}
	slices.SortFunc(names, func(a, b string) int { return strings.Compare(b, a) })
	return names, nil
}

func read(path, name string, key ed25519.PrivateKey) *Run {
	r := &Run{Name: name}
	f, err := os.Open(path)
	if err != nil {
		r.Err = err
		return r
	}
	defer f.Close()
	if st, err := f.Stat(); err == nil {
		r.Size, r.Changed = st.Size(), st.ModTime()
	}
	r.Running = filelock.Held(f)
	p, _, err := load(f, key)
	if err != nil {
		r.Err = err
		return r
	}
	r.Header, r.End, r.Results = p.Header, p.End, p.Results()
	r.Unconfirmed = len(p.armed) > 0
	return r
}

// Resumable is how long a run that was interrupted can be gone on with. Agents keep
// what they know of it no longer.
const Resumable = 7 * 24 * time.Hour

// Prune removes runs that have come to their end but the newest, keep of them, and those
// that were interrupted long ago. Runs that are going on stay.
func Prune(dir string, keep int, now time.Time) error {
	names, err := Names(dir)
	if err != nil {
		return fmt.Errorf("removing old runs: %w", err)
	}
	for _, name := range names[min(max(keep, 0), len(names)):] {
		if st, err := os.Stat(filepath.Join(dir, name+Suffix)); err == nil && now.Sub(st.ModTime()) < Resumable && !ended(filepath.Join(dir, name+Suffix)) {
			continue
		}
		if err := Remove(filepath.Join(dir, name+Suffix)); err != nil && !errors.Is(err, ErrBusy) {
			return err
		}
	}
	return nil
}

// ended tells whether the run of a file came to its end.
func ended(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close() //nolint:errcheck // only read
	b := make([]byte, len(magic)+len(endedSalt))
	_, err = io.ReadFull(f, b)
	return err == nil && string(b[len(magic):]) == endedSalt
}

// Remove deletes the file of a run that is not going on.
func Remove(path string) error {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("removing a run: %w", err)
	}
	defer f.Close()
	if err := hold(f); err != nil {
		return err
	}
	if err := os.Remove(path); err != nil {
		return fmt.Errorf("removing a run: %w", err)
	}
	return nil
}
