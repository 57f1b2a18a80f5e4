package hostenv

import (
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func testLog(t *testing.T) (*logger, *net.UnixConn) {
	t.Helper()
	l := &logger{path: t.TempDir() + "/log"}
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: l.path})
	if err != nil {
		t.Fatal(err)
	}
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	t.Cleanup(func() { _, _ = conn.Close(), unix.Close(l.fd) })
	return l, conn
}

func TestBusyLogGetsEveryLineInOrder(t *testing.T) {
	const lines = 3 * maxQueued / 1000
	l, conn := testLog(t)
	var reader sync.WaitGroup
	for i := range lines {
		if i == 400 { // the socket is full
			reader.Go(func() {
				b := make([]byte, 1000)
				for want := range lines {
					if _, err := conn.Read(b); err != nil || string(b) != fmt.Sprintf("%-1000d", want) {
						t.Errorf("line %d: %.10s, %v", want, b, err)
						return
					}
				}
			})
		}
		l.await(maxQueued / 2)
		l.write(fmt.Appendf(nil, "%-1000d", i))
	}
	reader.Wait()
}

func TestStalledLogIsGivenUp(t *testing.T) {
	l, _ := testLog(t)
	state := func() (int, bool) {
		l.mu.Lock()
		defer l.mu.Unlock()
		return l.queued, l.stalled
	}
	for range 3 * maxQueued / 1024 {
		l.write(make([]byte, 1024))
	}
	for range 30 {
		queued, stalled := state()
		if queued > maxQueued {
			t.Fatalf("%d bytes are queued", queued)
		}
		if stalled {
			return
		}
		l.await(0)
	}
	t.Error("writers still wait for the log")
}
