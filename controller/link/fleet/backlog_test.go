package fleet

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// TestFullBacklogDelaysNewTasks: new tasks wait while a full backlog moves, and only once while it stands still.
func TestFullBacklogDelaysNewTasks(t *testing.T) {
	const beyond = 9
	for name, tt := range map[string]struct{ held, want time.Duration }{
		"moving":  {stalledAfter / 2, beyond * stalledAfter / 2},
		"stalled": {time.Minute, stalledAfter},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, tokens := backlog{moved: make(chan struct{}, 1)}, make(chan struct{}, 1)
			var holders sync.WaitGroup
			for range fullBacklog + beyond {
				holders.Go(func() {
					if release, err := b.acquire(t.Context(), tokens); err == nil {
						time.Sleep(tt.held) // how long the token is held
						release()
					}
				})
			}
			synctest.Wait()
			begin := time.Now()
			b.wait()
			b.wait()
			if took := time.Since(begin); took != tt.want {
				t.Errorf("%s: waited %s, want %s", name, took, tt.want)
			}
			holders.Wait()
			if b.waiting.Load() != 0 || b.stalled.Load() {
				t.Errorf("%s: the backlog is not empty at the end", name)
			}
		})
	}
}
