package throttle

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestWorkThatWaitsStepsAside(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewPlaces(1)
		take := func(after time.Duration) (context.Context, func()) {
			t.Helper()
			begin := time.Now()
			ctx, release, err := p.Take(t.Context())
			if err != nil || time.Since(begin) != after {
				t.Fatalf("expected a place after %v, got %v after %v", after, err, time.Since(begin))
			}
			return ctx, release
		}

		ctx, release := take(0)
		StepAside(ctx)() // a short wait keeps the place
		time.AfterFunc(time.Second, release)
		ctx, releaseFirst := take(time.Second)

		back := StepAside(ctx)
		_, releaseSecond := take(asideAfter)
		back() // both run now, and both must end before the next begins
		time.AfterFunc(time.Second, releaseSecond)
		time.AfterFunc(2*time.Second, releaseFirst)
		take(2 * time.Second)
	})
}

func TestWorkAsideIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		p, begun := NewPlaces(1), 0
		for {
			work, _, err := p.Take(ctx)
			if err != nil {
				break
			}
			StepAside(work)
			begun++
		}
		if begun != maxAside+1 {
			t.Errorf("expected %d to begin, got %d", maxAside+1, begun)
		}
	})
}
