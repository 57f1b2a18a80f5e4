package lease

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"volant/wire"
)

// held is a lease with the number 7. write is its server, whose database answered some time ago.
func held(t *testing.T) (l *Lease, write func(number int64, unconfirmed time.Duration)) {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), "lease"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	begun := time.Now()
	l = New(wire.Fence{Number: 7}, f, func() {})
	l.now = func() time.Duration { return time.Since(begun) }
	write = func(number int64, unconfirmed time.Duration) {
		if err := (State{number, l.now(), l.now() - unconfirmed, l.now() + PauseAfter}).Write(f); err != nil {
			t.Error(err)
		}
	}
	write(7, 0)
	return l, write
}

// TestRunPausesWhileServerIsSilent: a run pauses, and goes on only if its server returns with the same lease.
func TestRunPausesWhileServerIsSilent(t *testing.T) {
	for _, c := range []struct {
		back   time.Duration
		number int64
		goesOn bool
	}{{20 * time.Second, 7, true}, {20 * time.Second, 8, false}, {2 * StopAfter, 7, false}} {
		synctest.Test(t, func(t *testing.T) {
			l, write := held(t)
			defer time.AfterFunc(c.back, func() { write(c.number, 0) }).Stop()
			time.Sleep(PauseAfter) // the server is silent this long
			err := l.Wait(t.Context())
			if (err == nil) != c.goesOn || l.Lost() == c.goesOn || (l.now()-min(c.back, StopAfter)).Abs() > poll {
				t.Errorf("%+v: %v after %s", c, err, l.now())
			}
		})
	}
}

// TestHostCannotEndAConfirmedLease: a host cannot end a run whose lease the database confirms.
func TestHostCannotEndAConfirmedLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, write := held(t)
		l.Refused()
		if l.Lost() {
			t.Error("the host has ended the run")
		}
		write(7, time.Hour)
		if l.Wait(t.Context()) != nil {
			t.Error("the run does not go on without the database")
		}
		l.Refused()
		if !l.Lost() {
			t.Error("a run that is cut off goes on after a refusal")
		}
	})
}
