package fleet

import (
	"context"
	"crypto/ed25519"
	"errors"
	"sync"
	"testing"
	"time"

	"volant/internal/testkit/testwait"
	"volant/wire/session"
)

// TestCloseWhileLinking: who asks for links while the fleet is closed gets an
// error, and nothing is begun that Close does not wait for.
func TestCloseWhileLinking(t *testing.T) {
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	for range 300 {
		f, err := New(Config{Key: key, Local: func(context.Context) (session.Conn, error) { return nil, errors.New("not today") }})
		if err != nil {
			t.Fatal(err)
		}
		var wg sync.WaitGroup
		for range 4 {
			wg.Go(func() { // ends once the fleet is closed
				for {
					if _, err := f.Local(t.Context()); errors.Is(err, errOver) {
						return
					} else if err == nil {
						t.Error("a link to nowhere")
						return
					}
				}
			})
		}
		if err := f.Close(); err != nil {
			t.Error(err)
		}
		wg.Wait()
	}
}

// A connection that comes up while the fleet closes is not yet known to its link.
func TestCloseEndsLateConnection(t *testing.T) {
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	f, err := New(Config{Key: key})
	if err != nil {
		t.Fatal(err)
	}
	late, err := new(liar).dial(t.Context())
	if err == nil {
		_, err = f.handshake(t.Context(), late, "", nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	stuck := time.AfterFunc(testwait.Timeout, func() { _ = late.Close(session.CodeDone, "") })
	if err := f.Close(); err != nil || !stuck.Stop() || late.Context().Err() == nil {
		t.Errorf("expected Close to end the connection without waiting for it; error: %v", err)
	}
}
