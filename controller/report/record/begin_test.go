package record

import (
	"errors"
	"io/fs"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/fsnotify/fsnotify"

	"volant/internal/testkit/testwait"
)

// TestBegunRecordBelongsToItsJob: a run writes into a file that a server has created, and belongs to the job that the
// server started, whatever it writes there.
func TestBegunRecordBelongsToItsJob(t *testing.T) {
	d, own := Dir(t.TempDir()), t.TempDir()
	const id = "20260103-020000-abcd"
	known := Started{Job: "infra/site", Request: 17, User: "ana", Begun: time.Date(2026, 1, 3, 2, 0, 0, 0, time.UTC)}
	f, err := d.Begin(id, known)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := d.Begin(id, Started{Job: "shop/site"}); !errors.Is(err, fs.ErrExist) {
		t.Errorf("a second run of this name: %v", err)
	}
	if s, err := d.Summary(id); err != nil || s.State != StateRunning || s.Job != known.Job || s.Request != known.Request {
		t.Errorf("before its first line: %+v, %v", s, err)
	}
	r := New(Run{ID: "20260103-020000-ffff", Begun: time.Now(), Command: "playbook", Job: "shop/site", Request: 18, User: "ben"}, &Secrets{})
	if err := r.OpenFile(f, own); err != nil {
		t.Fatal(err)
	}
	if !Going(d.Path(id)) {
		t.Error("the record is not locked")
	}
	if err := r.Close(0, nil, nil, ""); err != nil {
		t.Fatal(err)
	}
	got, err := d.Read(id)
	if err != nil {
		t.Fatal(err)
	}
	if got.ID != id || got.Job != known.Job || got.Request != known.Request || got.User != known.User || !got.Begun.Equal(known.Begun) || got.State != StateNoHosts {
		t.Errorf("%+v is %s", got.Run, got.State)
	}
	forged := append(encoded(&Play{Hosts: []string{strings.Repeat("x", 2*maxHostName)}}), '\n')
	if err := errors.Join(os.WriteFile(d.Path(id), r.w.enc.EncodeAll(forged, nil), 0o600)); err != nil {
		t.Fatal(err)
	}
	if _, err := d.Read(id); err == nil {
		t.Error("a line that no run writes was read")
	}
	if err := d.Remove(id); err != nil {
		t.Fatal(err)
	}
	left, err := os.ReadDir(string(d))
	if err != nil || len(left) != 0 {
		t.Errorf("left: %v, %v", left, err)
	}
	if f, err = d.Begin(id, known); err == nil {
		err = errors.Join(f.Close(), d.Discard(id))
	}
	if ids, _ := d.IDs(); err != nil || strings.Join(ids, "") != "" {
		t.Errorf("a run that did not begin: %v, %v", ids, err)
	}
}

// TestBeginIsWatched: a watcher of the directory is notified of the run's writes under the name of its
// record.
func TestBeginIsWatched(t *testing.T) {
	d := Dir(t.TempDir())
	w, err := fsnotify.NewWatcher()
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close() //nolint:errcheck // nothing is left to do
	if err := w.Add(string(d)); err != nil {
		t.Fatal(err)
	}
	const id = "20260103-020000-abcd"
	f, err := d.Begin(id, Started{})
	if err == nil {
		_, err = f.WriteString("x")
	}
	if err = errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
	for {
		select {
		case e := <-w.Events:
			if e.Name == d.Path(id) && e.Op.Has(fsnotify.Write) {
				return
			}
		case <-time.After(testwait.Timeout):
			t.Fatal("nobody is told that the record has changed")
		}
	}
}
