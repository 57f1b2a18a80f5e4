package record

import (
	"bytes"
	"encoding/hex"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"volant/internal/testkit/testwait"
	"volant/stage/disktest"
)

const damageID = "20260101-120000-abcd"

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// startRecord returns a recorder whose first segment is in the file.
func startRecord(t *testing.T, d Dir) *Recorder {
	t.Helper()
	r := New(Run{ID: damageID, Begun: time.Now()}, &Secrets{})
	noError(t, r.Open(string(d)))
	if !testwait.Poll(testwait.Timeout, func() bool { s, err := d.Summary(damageID); return err == nil && s.Size > 0 }) {
		t.Fatal("expected the first segment to be written")
	}
	return r
}

// threeSegments returns the bytes of a finished record.
func threeSegments(t *testing.T) []byte {
	t.Helper()
	d := Dir(t.TempDir())
	r := startRecord(t, d)
	r.Line(&Playbook{Path: "site.yml"})
	noError(t, r.Close(0, nil, nil, ""))
	b, err := os.ReadFile(d.Path(damageID))
	noError(t, err)
	return b
}

// readLines returns the lines of a record, and the first error of reading it or its summary.
func readLines(d Dir) (lines []string, err error) {
	if _, err := d.Summary(damageID); err != nil {
		return nil, err
	}
	r, err := Open(d.Path(damageID))
	if err != nil {
		return nil, err
	}
	for {
		raw, err := r.Raw()
		if raw == nil {
			return lines, errors.Join(err, r.Close())
		}
		lines = append(lines, string(raw))
	}
}

func TestWrongByteIsReportedOrHarmless(t *testing.T) {
	whole, d := threeSegments(t), Dir(t.TempDir())
	noError(t, os.WriteFile(d.Path(damageID), whole, 0o600))
	want, err := readLines(d)
	noError(t, err)
	for i := range whole {
		b := bytes.Clone(whole)
		b[i] ^= 0x10
		noError(t, os.WriteFile(d.Path(damageID), b, 0o600))
		if got, err := readLines(d); !IsDamaged(err) && strings.Join(got, "") != strings.Join(want, "") {
			t.Errorf("byte %d: got %d lines and %v, want all %d lines or a DamagedError", i, len(got), err, len(want))
		}
	}
}

func TestCompleteRecordReplacesCutOrDamagedOne(t *testing.T) {
	whole, file := threeSegments(t), filepath.Join(t.TempDir(), "export")
	load := func(d Dir, b []byte) (bool, error) {
		noError(t, os.WriteFile(file, b, 0o600))
		_, complete, err := d.Import(file, func(string) error { return nil })
		return complete, err
	}
	replaced := func(d Dir) {
		t.Helper()
		complete, err := load(d, whole)
		if got, _ := os.ReadFile(d.Path(damageID)); !complete || !bytes.Equal(got, whole) {
			t.Fatalf("expected the complete record to be imported: %v", err)
		}
	}
	for cut := len(whole) - 1; cut >= 0; cut -= 37 {
		d := Dir(t.TempDir())
		if complete, err := load(d, whole[:cut]); complete || err != nil && !IsDamaged(err) {
			t.Errorf("cut at %d: complete %v, %v; want an incomplete or a damaged record", cut, complete, err)
		}
		replaced(d)
	}
	d, damaged := Dir(t.TempDir()), bytes.Clone(whole)
	damaged[20]++
	noError(t, os.WriteFile(d.Path(damageID), damaged, 0o600))
	noError(t, d.Clean(Keep{Runs: time.Hour}, time.Now()))
	replaced(d)
	for _, b := range [][]byte{whole, whole[:len(whole)-1], threeSegments(t)} {
		if _, err := load(d, b); !errors.Is(err, ErrExists) {
			t.Errorf("import over the complete record: got %v, want ErrExists", err)
		}
	}
}

// noise writes lines that compress to about 4 KB each.
func noise(r *Recorder, lines int) {
	source, b := rand.NewChaCha8([32]byte{}), make([]byte, 4<<10)
	for range lines {
		_, _ = source.Read(b) // it cannot fail
		r.Line(&Playbook{Path: hex.EncodeToString(b)})
	}
}

func TestRecordOnFullDisk(t *testing.T) {
	for name, c := range map[string]struct {
		lines      int
		freed      bool // before the run ends
		incomplete bool
	}{
		"full for a while":                {200, true, false},
		"full to the end of a short run":  {10, false, false},
		"full to the end of a longer run": {200, false, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			disk := disktest.New(t, 4<<10)
			d := Dir(disk.Dir)
			r := startRecord(t, d)
			disk.Fill()
			noise(r, c.lines)
			if !testwait.Poll(testwait.Timeout, func() bool {
				r.w.mu.Lock()
				defer r.w.mu.Unlock()
				return errors.Is(r.w.failure, syscall.ENOSPC)
			}) {
				t.Fatal("expected a write to fail")
			}
			if c.freed {
				disk.Empty()
			}
			if err := r.Close(0, nil, nil, StateChanged); (err != nil) != c.incomplete {
				t.Errorf("Close = %v, want an error: %v", err, c.incomplete)
			}
			lines, err := readLines(d)
			noError(t, err)
			s, err := d.Summary(damageID)
			noError(t, err)
			if s.State != StateChanged || len(lines)+s.End.Lost != c.lines+2 || strings.Contains(s.End.Incomplete(), "no space left") != c.incomplete {
				t.Errorf("state %s, %d lines, %q; want the end, and %d lines written or counted", s.State, len(lines), s.End.Incomplete(), c.lines+2)
			}
			var st syscall.Stat_t
			noError(t, syscall.Stat(s.Path, &st))
			if st.Blocks*512 > s.Size+endReserve/2 {
				t.Errorf("%d bytes take %d blocks, want the reserve to be released", s.Size, st.Blocks)
			}
		})
	}
}

func TestLinesBeyondTheBoundAreCounted(t *testing.T) {
	w := &writer{failure: syscall.ENOSPC, buf: make([]byte, maxWaiting+1)}
	w.put([]byte("lost"))
	w.buf = nil // the disk has space again
	w.put([]byte("refers to the lost line"))
	if want := (loss{2, "no space left on device"}); w.lost != want || len(w.buf) > 0 {
		t.Errorf("lost %+v and kept %q, want %+v and nothing", w.lost, w.buf, want)
	}
}
