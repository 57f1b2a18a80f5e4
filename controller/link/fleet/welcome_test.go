package fleet

import (
	"bytes"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"volant/wire"
	"volant/wire/frame"
)

// TestHeldWelcomeIsSentOnceAndFirst: a Welcome that waits for a sub-task is sent once and first, whatever comes next.
func TestHeldWelcomeIsSentOnceAndFirst(t *testing.T) {
	for name, next := range map[string]func(*conn){
		"a sub-task":      (*conn).releaseWelcome,
		"another message": func(c *conn) { c.send(&wire.Goodbye{}) },
		"nothing":         func(*conn) { time.Sleep(holdWelcomeFor) }, // the hold expires
	} {
		synctest.Test(t, func(t *testing.T) {
			var sent bytes.Buffer
			c := &conn{ctl: frame.NewWriter(&sent)}
			read := func() (wire.Message, error) {
				synctest.Wait()
				c.ctlMu.Lock()
				defer c.ctlMu.Unlock()
				return frame.NewReader(&sent).Read()
			}
			c.welcome(&wire.Welcome{}, true)
			if m, err := read(); !errors.Is(err, io.EOF) {
				t.Fatalf("%s: %v was not held: %v", name, m, err)
			}
			next(c)
			if m, err := read(); err != nil || m.Kind() != wire.KindWelcome {
				t.Fatalf("%s: %v came first: %v", name, m, err)
			}
			time.Sleep(time.Minute) // proves that no timer sends a second Welcome
			for m, err := read(); err == nil; m, err = read() {
				if m.Kind() == wire.KindWelcome {
					t.Errorf("%s: a second Welcome", name)
				}
			}
		})
	}
}
