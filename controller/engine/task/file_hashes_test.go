package task

import (
	"crypto/sha1"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"volant/internal/fileid"
	"volant/internal/lfs"
	"volant/stage"
)

// TestHashes: a file is read again when it changed, even to the same size, and
// as long as its times cannot tell.
func TestHashes(t *testing.T) {
	path := filepath.Join(t.TempDir(), "f")
	var c fileHashes
	check := func(want string) {
		t.Helper()
		f, sum, err := c.file(path)
		if err != nil {
			t.Fatal(err)
		}
		r, err := f.Open()
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = r.Close() }()
		b, err := io.ReadAll(r)
		if err != nil || string(b) != want || f.Hash != stage.HashBytes(b) || f.Size != int64(len(b)) || len(sum) != 40 {
			t.Fatalf("%q %v: %+v %s", b, err, f, sum)
		}
	}
	write := func(text string, age time.Duration) {
		t.Helper()
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		at := time.Now().Add(-age)
		if err := os.Chtimes(path, at, at); err != nil {
			t.Fatal(err)
		}
	}
	for _, age := range []time.Duration{0, time.Hour} {
		write("one", age)
		check("one")
		check("one")
		write("two", age)
		check("two")
		write("longer", age)
		check("longer")
	}
	for _, size := range []int{4<<20 - 1, 4 << 20, 6<<20 + 7} { // long ones are hashed in pieces
		text := strings.Repeat("0123456789abcde\n", size/16+1)[:size]
		write(text, time.Hour)
		check(text)
		if _, sum, _ := c.file(path); sum != fmt.Sprintf("%x", sha1.Sum([]byte(text))) {
			t.Errorf("%d bytes: %s", size, sum)
		}
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	if _, _, err := c.file(path); err == nil {
		t.Fatal("a file that is gone was hashed")
	}
}

// TestHashesKept: a file that has settled is not read again.
func TestHashesKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "f")
		if err := os.WriteFile(path, []byte("one"), 0o600); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Until(time.Unix(0, fileid.Stat(path).Ctime))) // the fake clock reaches the time of the write
		var c fileHashes
		if _, _, err := c.file(path); err != nil {
			t.Fatal(err)
		}
		h := c.files[path]
		time.Sleep(fileid.Tick) // the file settles
		h.sha1 = "unsettled"
		if _, sum, err := c.file(path); err != nil || sum == "unsettled" {
			t.Fatalf("got %s, %v; expected a file that had not settled to be read again", sum, err)
		}
		h.sha1 = "kept"
		if _, sum, err := c.file(path); err != nil || sum != "kept" {
			t.Fatalf("%s %v", sum, err)
		}
	})
}

func TestPrefetchAgreesWithReading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(200 * 365 * 24 * time.Hour) // the files age until they are stable
		for text, plain := range map[string]bool{"": true, "short": true, string(make([]byte, 3000)): true, vaultMark + ";1.1": false, lfs.Signature + "\n": false} {
			path := filepath.Join(t.TempDir(), "f")
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			var ahead, inTurn fileHashes
			ahead.prefetch(path)
			st, _ := os.Stat(path)
			got, gotSum, known := ahead.plain(path, st)
			want, wantSum, err := inTurn.file(path)
			if err != nil || known != plain || got.Hash != want.Hash || got.Size != want.Size || gotSum != wantSum {
				t.Errorf("%.20q: %v %s, known %v; want %v %s (%v)", text, got, gotSum, known, want, wantSum, err)
			}
		}
	})
}

func TestOnlyStablePlainFilesAreKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "f")
		var c fileHashes
		known := func(text string, read bool) bool {
			err := os.WriteFile(path, []byte(text), 0o600)
			if text == "young" {
				time.Sleep(time.Until(time.Unix(0, fileid.Stat(path).Ctime))) // the fake clock reaches the time of the write
			}
			if err == nil && read {
				_, _, err = c.file(path)
			}
			st, serr := os.Stat(path)
			if err != nil || serr != nil {
				t.Fatal(err, serr)
			}
			_, _, ok := c.plain(path, st)
			return ok
		}
		if known("young", true) {
			t.Error("a file that was just written is known")
		}
		time.Sleep(200 * 365 * 24 * time.Hour) // the files age; the fake clock starts in 2000
		if !known("stable", true) || known("changed", false) || known(vaultMark+";1.1", true) {
			t.Error("not just the stable file in plain text is known")
		}
	})
}
