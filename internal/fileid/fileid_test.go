package fileid

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"volant/internal/testkit/testwait"
)

func TestIDChangesWhenSizeAndModificationTimeAreKept(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	if got := Stat(path); got != (ID{}) {
		t.Errorf("missing file: got %+v, expected the zero ID", got)
	}
	write := func(text string) ID {
		then := time.Unix(1e9, 0)
		if err := errors.Join(os.WriteFile(path, []byte(text), 0o600), os.Chtimes(path, then, then)); err != nil {
			t.Fatal(err)
		}
		return Stat(path)
	}
	first := write("one")
	testwait.Until(t, "the file to settle", first.Settled)
	if got := Stat(path); got != first {
		t.Errorf("unchanged file: got %+v, expected %+v", got, first)
	}
	if got := write("two"); got == first {
		t.Errorf("rewritten file: expected an ID other than %+v", first)
	}
}

func TestNewFileIsNotSettled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := time.Now()
		for name, tc := range map[string]struct {
			ctime time.Time
			want  bool
		}{
			"whole seconds, this second": {now.Truncate(time.Second), false},
			"whole seconds, old":         {now.Add(-time.Minute).Truncate(time.Second), true},
			"before the clock was reset": {now.Add(time.Hour), true},
		} {
			if got := (ID{Ctime: tc.ctime.UnixNano()}).Settled(); got != tc.want {
				t.Errorf("%s: got %v, expected %v", name, got, tc.want)
			}
		}
	})
}

func TestKeyOfUnsettledFileMatchesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		id := ID{Ino: 1, Size: 3, Ctime: time.Now().UnixNano()}
		first := id.Key()
		if second := id.Key(); first == id || first == second {
			t.Errorf("got the keys %+v and %+v for %+v, expected three different values", first, second, id)
		}
		time.Sleep(Tick) // the file settles
		if got := id.Key(); got != id {
			t.Errorf("settled file: got %+v, expected %+v", got, id)
		}
	})
}
