package fleet

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"volant/bootstrap"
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
