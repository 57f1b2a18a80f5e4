package fleet

import (
	"context"
	"crypto/ed25519"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"volant/bootstrap"
	"volant/internal/testkit/testwait"
	"volant/wire"
	"volant/wire/session"
)

// outage is a network that is down for a while: who tries then fails after as
// long as it takes.
type outage struct {
	localBuilder
	until    time.Time
	takes    time.Duration
	attempts int
}

func (o *outage) build(ctx context.Context, _ int) (*conn, error) {
	o.attempts++
	down := time.Now().Before(o.until)
	if down {
		select {
		case <-time.After(o.takes):
		case <-ctx.Done():
		}
		return nil, &bootstrap.Error{Kind: bootstrap.KindConnect, Msg: "down"}
	}
	ours, _ := session.Pipe()
	return &conn{f: o.f, quic: ours, hello: new(wire.Hello)}, nil
}

// TestBackAfterAnOutage: a link that was lost is up again soon after the network
// is, however long each attempt took meanwhile; it is given up only when the
// window is over, and not much later.
func TestBackAfterAnOutage(t *testing.T) {
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	const window = 12 * time.Second
	for _, takes := range []time.Duration{0, 10 * time.Millisecond, callTimeout, 5 * time.Second} {
		for lasts := time.Duration(0); lasts < 2*window; lasts += 500 * time.Millisecond {
			for range 5 { // pauses are random
				synctest.Test(t, func(t *testing.T) {
					f, err := New(Config{Key: key, Reconnect: window})
					if err != nil {
						t.Fatal(err)
					}
					begin := time.Now()
					o := &outage{localBuilder: localBuilder{f}, until: begin.Add(lasts), takes: takes}
					l := &hostLink{f: f, name: "h", build: o, window: window, lastHello: new(wire.Hello)}
					_, err = l.get(t.Context(), begin)
					took := time.Since(begin)
					var u *Unreachable
					switch {
					case err == nil && took > lasts+6500*time.Millisecond+takes:
						t.Errorf("down for %v, attempts of %v: up after %v", lasts, takes, took)
					case err != nil && (!errors.As(err, &u) || lasts < window-takes):
						t.Errorf("down for %v, attempts of %v: %v after %v", lasts, takes, err, took)
					case took > window+6500*time.Millisecond+takes:
						t.Errorf("down for %v, attempts of %v: %v after %v", lasts, takes, err, took)
					case o.attempts > 40:
						t.Errorf("down for %v: %d attempts", lasts, o.attempts)
					}
					if err := f.Close(); err != nil {
						t.Error(err)
					}
				})
			}
		}
	}
}

func TestFirstConnectionIsRetriedOnlyDuringAnOverload(t *testing.T) {
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		overloaded bool
		lasts      time.Duration
		attempts   int
		reached    bool
	}{{false, 8 * time.Second, 1, false}, {true, 8 * time.Second, 3, true}, {true, time.Hour, 1 + maxExcused, false}} {
		synctest.Test(t, func(t *testing.T) {
			f, err := New(Config{Key: key})
			if err != nil {
				t.Fatal(err)
			}
			if c.overloaded {
				f.overload.noticed.Store(new(time.Now().Add(time.Hour)))
			}
			o := &outage{localBuilder: localBuilder{f}, until: time.Now().Add(c.lasts), takes: 5 * time.Second}
			_, err = (&hostLink{f: f, name: "h", build: o, window: time.Minute}).get(t.Context(), time.Now())
			if (err == nil) != c.reached || o.attempts != c.attempts {
				t.Errorf("want %+v, got %d attempts and %v", c, o.attempts, err)
			}
			if err := f.Close(); err != nil {
				t.Error(err)
			}
		})
	}
}

// Fleet.link holds the fleet's lock while it waits for that of a link, which a connection attempt holds when it starts.
func TestConnectionAttemptStartsWhileTheFleetIsLocked(t *testing.T) {
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	f, err := New(Config{Key: key})
	if err != nil {
		t.Fatal(err)
	}
	l := &hostLink{f: f, name: "h", build: &outage{localBuilder: localBuilder{f}, until: time.Now().Add(time.Hour)}}
	done := make(chan struct{})
	f.mu.Lock()
	go func() {
		defer close(done)
		_, _ = l.get(t.Context(), time.Now()) // it fails because of the outage
	}()
	select {
	case <-done:
	case <-time.After(testwait.Timeout):
		t.Error("expected the attempt to end without the fleet's lock")
	}
	f.mu.Unlock()
	<-done
	if err := f.Close(); err != nil {
		t.Error(err)
	}
}
