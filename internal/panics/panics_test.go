package panics

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestGoLogsAPanic(t *testing.T) {
	var out bytes.Buffer
	g := Group{Log: slog.New(slog.NewTextHandler(&out, nil))}
	g.Go(func() { panic("here") })
	g.Wait()
	if !strings.Contains(out.String(), "panic: here") {
		t.Errorf("expected the panic in the log, got %q", &out)
	}
}

func TestLoopRestartsUntilItReturnsOrIsCanceled(t *testing.T) {
	for panics, want := range map[int]int{0: 1, 2: 3, 100: 4} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 3*restartDelay+time.Second)
			defer cancel()
			calls := 0
			g := Group{Log: slog.New(slog.DiscardHandler)}
			g.Loop(ctx, func(context.Context) {
				calls++
				if calls <= panics {
					panic("again")
				}
			})
			g.Wait()
			if calls != want {
				t.Errorf("with %d panics: expected %d calls, got %d", panics, want, calls)
			}
		})
	}
}
