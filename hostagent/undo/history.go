package undo

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/fxamacker/cbor/v2"
	"golang.org/x/sys/unix"

	"volant/hostagent/undo/system"
)

var (
	errDamaged = errors.New("the undo data of the run is damaged")
	errNoKey   = errors.New("a key of the run's undo data is missing")
)

// stepID identifies a sub-task in a log.
type stepID struct {
	key  uint64
	time int64
}

// step is what a log has of one sub-task.
type step struct {
	id       stepID
	time     int64 // ascending, even if the clock was set back
	before   []frame
	progress []frame // the latest complete one, and the deltas after it
	end      *frame
	empty    bool
	content  map[[2]int]frame // by entry and part
	entries  []*entry         // after decrypt
	times    *entry           // likewise; nil if it has none. See kindTimes.
}

// history is the log of a run as it was when it was opened.
type history struct {
	file    *os.File // nil if the store has no log of the run
	cbor    cbor.DecMode
	wrapped [][]byte // the latest age file of each key
	steps   []*step
	running map[uint64]frame // the first frame of each key
	keys    map[uint64]*dataKey
	gaps    []string // why changes may be missing

	contents contentFiles
}

func (h *history) gap(why string) {
	if !slices.Contains(h.gaps, why) {
		h.gaps = append(h.gaps, why)
	}
}

func (h *history) incomplete() string { return strings.Join(h.gaps, "; ") }

func (h *history) close() {
	h.contents.close()
	if h.file != nil {
		_ = h.file.Close()
	}
}

// readHistory reads the plain parts of a log. The caller closes the result.
func readHistory(d *directory, name string) (*history, error) {
	h := &history{cbor: decoder(), running: map[uint64]frame{}, contents: contentFiles{dir: d, log: name}}
	unlock := d.lock()
	defer unlock()
	if d.has(name + expiredSuffix) {
		h.gap("the undo data of the run has expired (undo_max_age or undo_max_size), was dropped, or was removed to free disk space")
	}
	if d.has(name + incompleteSuffix) {
		h.gap("the old state of some changes could not be saved")
	}
	var err error
	if h.file, err = d.open(name+logSuffix, unix.O_RDONLY); errors.Is(err, fs.ErrNotExist) {
		return h, nil
	} else if err != nil {
		return nil, err
	}
	reading(h.file)
	st, err := h.file.Stat()
	if err != nil {
		h.close()
		return nil, err
	}
	length, _, ok := readHeader(h.file)
	unlock()
	// An empty log is also what a failure to write the key leaves, which has its own marker.
	if intact := h.index(st.Size()); (!intact || !ok || length > st.Size()) && (st.Size() > 0 || len(h.gaps) == 0) {
		h.gap(errDamaged.Error())
	}
	return h, nil
}

func (h *history) index(size int64) bool {
	keys, steps, valid := map[uint64]int{}, map[stepID]*step{}, true
	intact := (&scanner{file: h.file, size: size}).each(func(f frame) {
		var plain head
		if h.cbor.Unmarshal(f.plain, &plain) != nil {
			valid = false
			return
		}
		at, known := keys[plain.Key]
		switch {
		case plain.Kind == frameKey && known:
			h.wrapped[at] = plain.Wrapped
			return
		case plain.Kind == frameKey:
			f.plain = bytes.Clone(f.plain)
			h.running[plain.Key] = f
			keys[plain.Key], h.wrapped = len(h.wrapped), append(h.wrapped, plain.Wrapped)
			return
		case !known:
			valid = false
			return
		}
		id := stepID{plain.Key, plain.Time}
		s := steps[id]
		if s == nil {
			s = &step{id: id, time: max(id.time, 1), content: map[[2]int]frame{}}
			if n := len(h.steps); n > 0 {
				s.time = max(s.time, h.steps[n-1].time+1)
			}
			steps[id], h.steps = s, append(h.steps, s)
		}
		f.plain = bytes.Clone(f.plain)
		switch plain.Kind {
		case frameContent:
			s.content[[2]int{plain.Entry, plain.Part}] = f
		case frameBefore:
			s.before = append(s.before, f)
		case frameProgress:
			if !plain.Delta {
				s.progress = nil
			}
			s.progress = append(s.progress, f)
		case frameEnd:
			s.end, s.empty = &f, plain.Empty
		default:
			h.gap("a newer agent wrote the undo data of the run")
		}
	})
	h.steps = slices.DeleteFunc(h.steps, func(s *step) bool { return s.empty })
	return intact && valid
}

func (h *history) unseal(file io.ReaderAt, s *step, f frame) ([]byte, error) {
	key := h.keys[s.id.key]
	if key == nil {
		return nil, errNoKey
	}
	sealed := make([]byte, f.length)
	if _, err := file.ReadAt(sealed, f.at); err != nil {
		return nil, errDamaged
	}
	return key.unseal(sealed, f.plain)
}

// decode reads the sealed part of a frame that belongs to no step, and reports whether it could.
func (h *history) decode(file io.ReaderAt, key uint64, f frame, to any) bool {
	b, err := h.unseal(file, &step{id: stepID{key: key}}, f)
	return err == nil && h.cbor.Unmarshal(b, to) == nil
}

// beforeRun returns what ran at the first change. It is nil for the data of 0.3.0 and 0.4.0.
func (h *history) beforeRun() (running *system.Running) {
	if len(h.steps) == 0 {
		return nil
	}

	key := h.steps[0].id.key
	if f := h.running[key]; f.length > 0 && h.keys[key] != nil && !h.decode(h.file, key, f, &running) {
		h.gap(errDamaged.Error())
		return nil
	}
	return running
}

// isUndo reports whether the log is that of an undo or a revert, of 0.5.0 or newer.
func (h *history) isUndo() bool {
	return slices.ContainsFunc(h.steps, func(s *step) bool {
		return slices.ContainsFunc(s.entries, func(e *entry) bool { return e.Intent != nil })
	})
}

// decrypt reads the entries of all steps. Of a step without its end, the new states are unknown.
func (h *history) decrypt(keys [][]byte) error {
	h.keys = map[uint64]*dataKey{}
	for _, raw := range keys {
		key, err := keyOf(raw)
		if err != nil {
			return err
		}
		h.keys[key.id] = key
	}
	read := func(s *step, f frame, to any) bool {
		b, err := h.unseal(h.file, s, f)
		if err == nil && h.cbor.Unmarshal(b, to) != nil {
			err = errDamaged
		}
		if err != nil {
			h.gap(err.Error())
		}
		return err == nil
	}
	for _, s := range h.steps {
		for _, f := range s.before {
			if e := new(entry); read(s, f, e) {
				s.entries = append(s.entries, e)
			}
		}
		var final []*entry
		ended := s.end != nil && read(s, *s.end, &final)
		if ended {
			s.entries = final
		} else {
			observed := replayProgress(s.progress, func(f frame, to any) bool { return read(s, f, to) })
			s.entries = append(observed, s.entries...)
		}
		s.entries = slices.DeleteFunc(s.entries, func(e *entry) bool { return e == nil })
		s.takeTimes()
		for _, e := range s.entries {
			e.upgrade()
			e.step, e.settled = s, ended || e.Observed
			if !ended && e.Intent != nil {
				e.After = e.Intent.State
				e.settled = true
			}
		}
	}
	return nil
}

// content returns the old content of an entry. If that was given up, reading fails with resource.ErrNotReversed.
func (h *history) content(e *entry) io.Reader { return &contentReader{h: h, e: e} }

type contentReader struct {
	h    *history
	e    *entry
	part int
	rest []byte
}

func (r *contentReader) Read(p []byte) (n int, err error) {
	for len(r.rest) == 0 {
		file, frames, err := r.h.contentOf(r.e)
		if err != nil {
			return 0, err
		}
		if r.part >= r.e.Parts {
			return 0, io.EOF
		}
		f, ok := frames[[2]int{r.e.N, r.part}]
		if !ok {
			return 0, errDamaged
		}
		if r.rest, err = r.h.unseal(file, r.e.step, f); err != nil {
			return 0, err
		}
		r.part++
	}
	n = copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}
