package home

import (
	"testing"

	"golang.org/x/sys/unix"
)

// The umask belongs to the whole process, so other goroutines create their files with it.
func TestReadingTheLoginNeverChangesTheUmask(t *testing.T) {
	want := CurrentLogin().Umask
	done := make(chan struct{})
	go func() {
		defer close(done)
		for range 200 {
			CurrentLogin()
		}
	}()
	for {
		if got := unix.Umask(want); got != want {
			t.Errorf("expected the umask to stay %03o, got %03o", want, got)
			<-done
			return
		}
		select {
		case <-done:
			return
		default:
		}
	}
}
