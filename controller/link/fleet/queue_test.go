package fleet

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"volant/bootstrap"
	"volant/internal/testkit/testwait"
	"volant/internal/throttle"
)

// TestLoginsShareOneQueue has thousands of hosts log in at once, for first links and after resets.
// Each has a timeout far below its wait in the queue.
func TestLoginsShareOneQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const hosts = 3000
		_, key, err := ed25519.GenerateKey(nil)
		if err != nil {
			t.Fatal(err)
		}
		denied := &bootstrap.Error{Kind: bootstrap.KindAuth, Msg: "denied"}
		var mu sync.Mutex
		var active, most, unsharedLogins int
		f, err := New(Config{Key: key, Listener: true, Dial: func(_ context.Context, o bootstrap.Options) (bootstrap.Session, error) {
			mu.Lock()
			active++
			most = max(most, active)
			if o.Unshared {
				unsharedLogins++
			}
			mu.Unlock()
			time.Sleep(time.Second) // the login
			mu.Lock()
			defer mu.Unlock()
			active--
			return nil, denied
		}})
		if err != nil {
			t.Fatal(err)
		}

		var tasks sync.WaitGroup
		for i := range hosts {
			tasks.Go(func() {
				target := Target{Name: fmt.Sprint("h", i), SSH: bootstrap.Options{Host: fmt.Sprint("h", i, ".invalid"), Command: []string{"unused"}}}
				ctx, cancel := throttle.WithTimeout(t.Context(), 2*time.Second, context.DeadlineExceeded)
				defer cancel()
				if i%2 == 0 {
					f.Reset(ctx, target)
				}
				if _, err := f.Link(ctx, target); !errors.Is(err, denied) {
					t.Errorf("%s: %v", target.Name, err)
				}
			})
		}
		tasks.Wait()
		if most != defaultMaxSSH || unsharedLogins != hosts/2 {
			t.Errorf("%d logins at once, and %d unshared ones", most, unsharedLogins)
		}
		if err := f.Close(); err != nil {
			t.Error(err)
		}
	})
}

// TestDeadHostsDoNotHoldUpLogins has a thousand hosts try again as wait_for_connection does.
func TestDeadHostsDoNotHoldUpLogins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timeout, connectTimeout, delay = time.Minute, 10 * time.Second, 4 * time.Second
		f := fleetWith(t, Config{Dial: func(ctx context.Context, o bootstrap.Options) (bootstrap.Session, error) {
			if o.Host != "live.invalid" {
				defer throttle.StepAside(ctx)()
				time.Sleep(connectTimeout) // the host does not answer
			}
			return nil, &bootstrap.Error{Kind: bootstrap.KindTimeout}
		}})
		logIn := func(ctx context.Context, name string) {
			target := Target{Name: name, SSH: bootstrap.Options{Host: name + ".invalid", Command: []string{"unused"}}}
			f.Reset(ctx, target)
			_, _ = f.Link(ctx, target) // only its time counts
		}

		begin := time.Now()
		var tasks sync.WaitGroup
		for i := range 1000 {
			tasks.Go(func() {
				ctx, budget := throttle.WithBudget(t.Context(), timeout, func() {})
				defer budget.Stop()
				for budget.Left() > 0 {
					logIn(ctx, fmt.Sprint("h", i))
				}
			})
		}
		synctest.Wait()
		logIn(t.Context(), "live")
		if time.Since(begin) > delay {
			t.Errorf("the live host waited for %v", time.Since(begin))
		}
		tasks.Wait()
		if time.Since(begin) > timeout+delay {
			t.Errorf("a timeout of %v took %v", timeout, time.Since(begin))
		}
	})
}

// TestUnansweredConnectionGivesUpItsPlace uses the built-in client, and a port whose full backlog
// makes the kernel drop further connections.
func TestUnansweredConnectionGivesUpItsPlace(t *testing.T) {
	ln, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ln.Close() })
	raw, err := ln.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var listenErr error
	if err := raw.Control(func(fd uintptr) { listenErr = syscall.Listen(int(fd), 1) }); err != nil || listenErr != nil {
		t.Fatal(err, listenErr)
	}

	const hosts = 8
	var begun atomic.Int32
	f := fleetWith(t, Config{MaxSSH: 4, Dial: func(ctx context.Context, o bootstrap.Options) (bootstrap.Session, error) {
		begun.Add(1)
		return bootstrap.Dial(ctx, o)
	}})
	var tasks sync.WaitGroup
	t.Cleanup(tasks.Wait)
	for i := range hosts {
		o := bootstrap.Options{
			Host: "127.0.0.1", Port: ln.Addr().(*net.TCPAddr).Port, User: fmt.Sprint("user", i),
			SSH: bootstrap.SSHNative, SSHArgs: "-F none", HomeDir: t.TempDir(), Timeout: time.Hour,
		}
		tasks.Go(func() { _, _ = f.Link(t.Context(), Target{Name: o.User, SSH: o}) })
	}
	testwait.Until(t, "all logins to begin", func() bool { return begun.Load() == hosts })
}

// fleetWith returns a fleet that does not watch its links, and closes it with the test.
func fleetWith(t *testing.T, cfg Config) *Fleet {
	t.Helper()
	cfg.Key, cfg.Listener = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), true
	f, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := f.Close(); err != nil {
			t.Error(err)
		}
	})
	return f
}
