package record

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/sys/unix"

	"volant/internal/filelock"
	"volant/internal/lazyregexp"
)

// Reader gives the lines of a record. It is used by one goroutine.
type Reader struct {
	f      *os.File
	dec    *zstd.Decoder
	offset int64  // of the next segment
	start  int64  // of the current one
	lines  []byte // what is left of it
	known  *Started
}

// Open opens a record.
func Open(path string) (*Reader, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_NONBLOCK, 0) // a pipe is not waited for
	if err != nil {
		return nil, fmt.Errorf("opening the record: %w", err)
	}
	if st, err := f.Stat(); err != nil || !st.Mode().IsRegular() {
		return nil, errors.Join(errors.New("not a regular file"), err, f.Close())
	}
	dec, err := theDecoder()
	if err != nil {
		return nil, errors.Join(fmt.Errorf("opening the record: %w", err), f.Close())
	}
	return &Reader{f: f, dec: dec, known: started(path)}, nil
}

// Close closes the file.
func (r *Reader) Close() error { return r.f.Close() }

// Raw returns the next line as it is written, or nil at the current end. A later call may find more if
// the run is in progress.
func (r *Reader) Raw() ([]byte, error) {
	for len(r.lines) == 0 {
		st, err := r.f.Stat()
		if err != nil {
			return nil, fmt.Errorf("reading the record: %w", err)
		}
		if r.offset >= st.Size() {
			return nil, nil
		}
		n, skip, err := segmentAt(r.f, r.offset, st.Size())
		switch {
		case errors.Is(err, errTorn) && lastSegment(r.f, st.Size()) < 0:
			return nil, nil
		case err != nil: // a file with a trailer is not torn: a length in it is wrong
			return nil, r.damaged(r.offset, err)
		case !skip:
			r.start = r.offset
			if r.lines, err = r.segment(r.offset, n); err != nil {
				r.lines = nil
				return nil, err
			}
		}
		r.offset += n
	}
	line, rest, _ := bytes.Cut(r.lines, []byte("\n"))
	r.lines = rest
	return line, nil
}

func (r *Reader) segment(offset, n int64) ([]byte, error) {
	b := make([]byte, n)
	if _, err := r.f.ReadAt(b, offset); err != nil {
		return nil, fmt.Errorf("reading the record: %w", err)
	}
	lines, err := r.dec.DecodeAll(b, nil)
	return lines, r.damaged(offset, err)
}

// Next returns the next line, or nil at the current end. It skips lines of unknown types.
func (r *Reader) Next() (Line, error) {
	for {
		raw, err := r.Raw()
		if raw == nil || err != nil {
			return nil, err
		}
		if r.known != nil {
			err = sized(raw)
		}
		var line Line
		if err == nil {
			line, err = Parse(raw)
		}
		if r.known != nil && line != nil && err == nil {
			err = r.known.correct(line)
		}
		if line != nil || err != nil {
			return line, r.damaged(r.start, err)
		}
	}
}

var errLaterRelease = errors.New("this record was written by a newer release")

// typeOf returns the type of a line.
func typeOf(raw []byte) ([]byte, error) {
	if rest, ok := bytes.CutPrefix(raw, []byte(`{"type":"`)); ok {
		if kind, _, ok := bytes.Cut(rest, []byte(`"`)); ok {
			return kind, nil
		}
	}
	var head struct { // another program wrote the line
		Type string `json:"type"`
	}
	if err := json.Unmarshal(raw, &head); err != nil {
		return nil, fmt.Errorf("a line of the record is not valid JSON: %w", err)
	}
	return []byte(head.Type), nil
}

// Parse reads one line; nil for one of a type that is not known.
func Parse(raw []byte) (Line, error) {
	kind, err := typeOf(raw)
	if err != nil {
		return nil, err
	}
	line := newLine(string(kind))
	if line == nil {
		return nil, nil
	}
	if err := json.Unmarshal(raw, line); err != nil {
		return nil, fmt.Errorf("a line of the record cannot be read: %w", err)
	}
	if hasNullObject(line) {
		return nil, errors.New("a line of the record has null instead of a value")
	}
	if run, ok := line.(*Run); ok && run.Version > Version {
		return nil, fmt.Errorf("%w: its format version is %d, and this release supports versions up to %d", errLaterRelease, run.Version, Version)
	}
	upgrade(line)
	return line, nil
}

// hasNullObject reports whether a line has null in a list of objects, which no run writes. Readers then need
// no nil checks.
func hasNullObject(l Line) bool {
	switch l := l.(type) {
	case *End:
		return slices.Contains(l.Hosts, nil) || l.Shown.hasNullObject()
	case *Recap:
		return slices.Contains(l.Hosts, nil)
	case *Message:
		return l.Error.hasNullObject()
	case *Result:
		return l.Error.hasNullObject() || slices.ContainsFunc(l.Warnings, func(t *Text) bool { return t == nil || t.hasNullObject() }) ||
			slices.ContainsFunc(l.Deprecations, func(d *Deprecation) bool { return d == nil || d.hasNullObject() })
	}
	return false
}

func (t *Text) hasNullObject() bool {
	for ; t != nil; t = t.Cause {
		if slices.ContainsFunc(t.Parts, func(p *Text) bool { return p == nil || p.hasNullObject() }) {
			return true
		}
	}
	return false
}

// end returns the End line where the record has one, without reading the rest.
func (r *Reader) end() (*End, error) {
	st, err := r.f.Stat()
	if err != nil {
		return nil, fmt.Errorf("reading the record: %w", err)
	}
	offset := lastSegment(r.f, st.Size())
	if offset < 0 {
		return nil, nil
	}
	n, skip, err := segmentAt(r.f, offset, st.Size())
	if err != nil || skip {
		return nil, r.damaged(offset, err)
	}
	lines, err := r.segment(offset, n)
	if err != nil {
		return nil, err
	}
	line, err := Parse(bytes.TrimSuffix(lines, []byte("\n")))
	end, _ := line.(*End)
	return end, r.damaged(offset, err)
}

// Writing reports whether a run is writing the file.
func (r *Reader) Writing() bool { return filelock.Held(r.f) }

// Going reports whether a run is writing the record at path.
func Going(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close() //nolint:errcheck // only read
	return (&Reader{f: f}).Writing()
}

// pollEvery is how often a growing record is polled.
const pollEvery = 200 * time.Millisecond

// Follow calls do for each line as it is written, until the run has ended.
func (r *Reader) Follow(ctx context.Context, do func(Line) error) error {
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	for {
		going := r.Writing() // before the rest is read: it is complete then
		for {
			line, err := r.Next()
			if err != nil {
				return err
			}
			if line == nil {
				break
			}
			if err := do(line); err != nil {
				return err
			}
		}
		if !going {
			return nil
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// factsForm matches the names of facts.
var factsForm = lazyregexp.New(`^[0-9a-f]{32}$`)

// IsID reports whether a name has the form of a run's ID.
func IsID(name string) bool { return idForm.MatchString(name) }

// idForm matches the names of runs.
var idForm = lazyregexp.New(`^[0-9]{8}-[0-9]{6}-[0-9a-f]{4,32}$`)
