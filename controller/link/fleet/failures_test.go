package fleet

import (
	"context"
	"crypto/ed25519"
	"testing"
	"testing/synctest"
	"time"

	"volant/bootstrap"
	"volant/wire"
	"volant/wire/session"
)

// lostHost fails the attempts as dialer does, until it is back.
type lostHost struct {
	localBuilder
	back       time.Time
	call       error
	login      func() error
	loginTakes time.Duration
}

func (h *lostHost) build(_ context.Context, attempt int) (*conn, error) {
	switch {
	case !time.Now().Before(h.back):
		ours, _ := session.Pipe()
		return &conn{f: h.f, quic: ours, hello: new(wire.Hello)}, nil
	case attempt%sshEvery == 1:
		return nil, &callError{h.call}
	}
	time.Sleep(h.loginTakes) // on the fake clock
	return nil, h.login()
}

func TestLostHostIsWaitedForOnce(t *testing.T) {
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	const never, s = time.Hour, time.Second
	refused := &bootstrap.Error{Kind: bootstrap.KindConnect, Msg: "ssh: connect to host h port 22: Connection refused"}
	silent := &bootstrap.Error{Kind: bootstrap.KindTimeout, Msg: "ssh: connect to host h port 22: Connection timed out"}
	for name, c := range map[string]struct {
		reconnect, silentFor, back time.Duration
		call                       error
		sent                       bool
		least, most                time.Duration // until the first wait ends
	}{
		"both ports are closed":           {back: never, call: errRefused, sent: true, least: 10 * s, most: 14 * s},
		"SSH is closed, nothing was sent": {back: never, call: errSilent, least: 10 * s, most: 14 * s},
		"SSH is closed, a task may run":   {back: never, call: errSilent, sent: true, least: 60 * s, most: 67 * s},
		"reconnect is set":                {reconnect: 60 * s, back: never, call: errRefused, least: 60 * s, most: 67 * s},
		"the host is silent":              {silentFor: never, back: never, call: errSilent, least: 60 * s, most: 67 * s},
		"services restart":                {back: 9 * s, call: errRefused, sent: true, least: 9 * s, most: 11 * s},
		"a reboot, then sshd starts late": {silentFor: 5 * s, back: 50 * s, call: errRefused, sent: true, least: 50 * s, most: 57 * s},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, err := New(Config{Key: key, Reconnect: c.reconnect})
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { _ = f.Close() })
				begin := time.Now()
				h := &lostHost{localBuilder: localBuilder{f}, back: begin.Add(c.back), call: c.call, loginTakes: 10 * time.Millisecond}
				h.login = func() error {
					if time.Since(begin) < c.silentFor {
						return silent
					}
					return refused
				}
				l := &hostLink{f: f, build: h, window: f.cfg.Reconnect, refusedFor: f.refusedFor, lastHello: new(wire.Hello)}
				_, err = l.await(t.Context(), begin, c.sent)
				if took := time.Since(begin); (err == nil) != (c.back != never) || took < c.least || took > c.most {
					t.Fatalf("got %v after %v, want the wait to end after %v to %v", err, took, c.least, c.most)
				}
				if err == nil {
					if !l.failures.first.IsZero() {
						t.Error("expected the next outage to get a window of its own")
					}
					return
				}
				again := time.Now()
				for range 30 {
					if _, err := l.get(t.Context(), time.Now()); err == nil {
						t.Fatal("expected the host to stay unreachable")
					}
				}
				if took := time.Since(again); took != 30*h.loginTakes {
					t.Errorf("30 more items took %v, want one login for each", took)
				}
				h.back = time.Now()
				if _, err := l.get(t.Context(), time.Now()); err != nil {
					t.Errorf("got %v, want the host to be reached once it is back", err)
				}
			})
		})
	}
}
