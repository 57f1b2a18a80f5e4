package dedup

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"
	"time"

	"volant/stage"
	"volant/wire"
)

func TestSweepRemovesOnlyOldJournals(t *testing.T) {
	dir := t.TempDir()
	for name, age := range map[string]time.Duration{"old": 25 * time.Hour, "young": time.Hour, "live": 48 * time.Hour} {
		path := filepath.Join(dir, name+Suffix)
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		at := time.Now().Add(-age)
		if err := os.Chtimes(path, at, at); err != nil {
			t.Fatal(err)
		}
	}
	before, err := ID(dir)
	if err != nil {
		t.Fatal(err)
	}
	// Setting the clock makes all journals look old, but none is removed so soon after a boot.
	if id, err := sweep(dir, time.Now().AddDate(30, 0, 0), "boot", time.Hour, nil); err != nil || id != "" {
		t.Fatalf("removed an hour after the boot: %q, %v", id, err)
	}
	id, err := sweep(dir, time.Now(), "boot", 48*time.Hour, map[string]bool{"live" + Suffix: true})
	if now, _ := ID(dir); err != nil || id == "" || id == before || now != id {
		t.Errorf("what was removed may be sent again: %q, %q, %v", before, id, err)
	}
	if id, err := sweep(dir, time.Now(), "boot", 48*time.Hour, map[string]bool{"live" + Suffix: true}); err != nil || id != "" {
		t.Errorf("nothing was removed: %q, %v", id, err)
	}
	left, err := filepath.Glob(filepath.Join(dir, "*"+Suffix))
	if err != nil || len(left) != 2 || filepath.Base(left[0]) != "live.journal" || filepath.Base(left[1]) != "young.journal" {
		t.Errorf("left: %v, %v", left, err)
	}
}

// TestSweepIgnoresClockChanges expects a journal to record its last write in a form that setting the clock does
// not affect.
func TestSweepIgnoresClockChanges(t *testing.T) {
	if stage.BootID() == "" || uptime() == 0 {
		t.Skip("this kernel does not say which boot it is")
	}
	dir := t.TempDir()
	path := filepath.Join(dir, "one"+Suffix)
	j, err := open(path)
	if err != nil {
		t.Fatal(err)
	}
	j.seal = func(_ wire.TaskID, plain []byte) []byte { return plain }
	ids := []wire.TaskID{{Step: 1}, {Step: 2}}
	for i, id := range ids {
		if _, err := j.Begin(id); err != nil {
			t.Fatal(err)
		}
		j.Finish(id, []byte("result"))
		if i == 0 { // an hour later
			j.headerWritten = time.Now().Add(-headerEvery)
		}
	}
	written := uptime()
	j.Close(false)
	ahead := time.Now().AddDate(30, 0, 0)
	up := written + journalAge // but for the machine, which may be up for less
	if id, err := sweep(dir, ahead, stage.BootID(), up, nil); err != nil || id != "" {
		t.Errorf("a day after it was written: %q, %v", id, err)
	}
	if last, want := lastHeader(path), time.Minute; last.Boot != stage.BootID() || written-time.Duration(last.Up) > want {
		t.Errorf("it says %+v of itself", last)
	}
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if n := headers(b); n != 2 {
		t.Errorf("it says %d times when it was written", n)
	}
	if j, err := open(path); err != nil || j.damaged || len(j.entries) != len(ids) {
		t.Errorf("it is read as %+v, %v", j, err)
	} else {
		j.Close(false)
	}
	for name, test := range map[string]struct {
		now  time.Time
		boot string
		up   time.Duration
		goes bool
	}{
		"another boot's":               {ahead, "another", journalAge, true},
		"more than a day ago":          {ahead, stage.BootID(), up + 2*headerEvery, true},
		"by what the clock alone says": {ahead, stage.BootID(), up, false},
		"by what the boot alone says":  {time.Now(), stage.BootID(), up + 2*headerEvery, false},
	} {
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
		id, err := sweep(dir, test.now, test.boot, test.up, nil)
		if _, serr := os.Stat(path); err != nil || (id != "") != test.goes || (serr != nil) != test.goes {
			t.Errorf("%s: %q, %v, %v", name, id, err, serr)
		}
	}
	// The headers of older agents do not have that record.
	old, err := encodeRecord(nil, recHeader, record{PID: 1, Start: "1", Version: version})
	if err == nil {
		err = os.WriteFile(path, old, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	if id, err := sweep(dir, ahead, stage.BootID(), up, nil); err != nil || id == "" {
		t.Errorf("of before: %q, %v", id, err)
	}
}

// headers counts the headers of a journal.
func headers(b []byte) (n int) {
	for len(b) >= 9 {
		if recordKind(b[8]) == recHeader {
			n++
		}
		b = b[9+binary.BigEndian.Uint32(b):]
	}
	return n
}
