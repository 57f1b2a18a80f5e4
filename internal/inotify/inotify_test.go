package inotify

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"golang.org/x/sys/unix"
)

func TestEventsAreQueuedWhenTheChangeReturns(t *testing.T) {
	fd, err := Open()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Close(fd) })
	dir := t.TempDir()
	wd, err := Add(fd, dir, unix.IN_CREATE)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(os.WriteFile(filepath.Join(dir, "a"), nil, 0o600), Remove(fd, wd)); err != nil {
		t.Fatal(err)
	}
	buf := make([]byte, 4096)
	n, err := unix.Read(fd, buf)
	if err != nil {
		t.Fatal(err)
	}
	first, size := Decode(buf[:n])
	second, _ := Decode(buf[size:n])
	want := []Event{{wd, unix.IN_CREATE, []byte("a")}, {wd, unix.IN_IGNORED, nil}}
	if diff := cmp.Diff(want, []Event{first, second}, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("events (-expected +got):\n%s", diff)
	}
	if _, err := unix.Read(fd, buf); !errors.Is(err, unix.EAGAIN) {
		t.Errorf("reading an empty queue returned %v, expected EAGAIN", err)
	}
}

func TestOpenFileFailsForAMissingPath(t *testing.T) {
	if _, err := OpenFile(filepath.Join(t.TempDir(), "missing"), unix.IN_DELETE); !errors.Is(err, unix.ENOENT) {
		t.Errorf("got %v, expected ENOENT", err)
	}
}

func TestDecodeAcceptsOnlyCompleteEvents(t *testing.T) {
	b, err := binary.Append(nil, binary.NativeEndian, unix.InotifyEvent{Wd: -1, Len: 4})
	if err != nil {
		t.Fatal(err)
	}
	b = append(b, "ab\x00\x00"...)
	for n := range len(b) {
		if _, size := Decode(b[:n]); size != 0 {
			t.Errorf("%d bytes: got size %d, expected 0", n, size)
		}
	}
	if e, size := Decode(b); size != len(b) || e.WD != -1 || string(e.Name) != "ab" {
		t.Errorf("got %+v of size %d, expected descriptor -1, name ab and size %d", e, size, len(b))
	}
}
