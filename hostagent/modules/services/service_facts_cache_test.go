package services

import (
	"errors"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"volant/internal/fileid"
)

func TestUnitFilesState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, outside := t.TempDir(), t.TempDir()+"/b.service"
		dirs := []string{dir, dir + "/missing"}
		write := func(path, text string) error { return os.WriteFile(path, []byte(text), 0o600) }
		if err := errors.Join(write(dir+"/a.service", "a"), os.Mkdir(dir+"/x.wants", 0o700)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Until(time.Unix(0, fileid.Stat(dir+"/a.service").Ctime))) // the fake clock reaches the time of the write
		if _, err := unitFilesState(dirs); err == nil {
			t.Error("a file that was just written is trusted")
		}
		time.Sleep(24 * time.Hour) // the files' age is the input
		last, _ := unitFilesState(dirs)
		after := func(name string, changes bool, failed error) {
			now, err := unitFilesState(dirs)
			if err = errors.Join(failed, err); err != nil || (now != last) != changes {
				t.Errorf("%s: changed %v, error %v", name, now != last, err)
			}
			last = now
		}
		after("login", false, write(dir+"/session-1.scope", ""))
		after("edited", true, write(dir+"/a.service", "[Install]"))
		after("enabled", true, os.Symlink("../a.service", dir+"/x.wants/a.service"))
		after("disabled", true, os.Remove(dir+"/x.wants/a.service"))
		after("masked", true, os.Symlink("/dev/null", dir+"/c.service"))
		after("linked", true, os.Symlink(outside, dir+"/b.service"))
		after("target written", true, write(outside, "b"))
	})
}
