package server

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"
)

// TestWork: jobs are done at the start and then in their turn; one that failed is tried
// again within the hour.
func TestWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Server{Options: Options{Log: slog.New(slog.DiscardHandler)}}
		ctx, cancel := context.WithCancel(t.Context())
		done := map[string][]time.Duration{}
		begun := time.Now()
		note := func(name string, fails int) func(context.Context, time.Time) error {
			return func(_ context.Context, now time.Time) error {
				done[name] = append(done[name], now.Sub(begun))
				if len(done[name]) <= fails {
					return errors.New("no space left on device")
				}
				return nil
			}
		}
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			s.work(ctx, []job{{"daily", 24 * time.Hour, note("daily", 2)}, {"hourly", time.Hour, func(context.Context, time.Time) error { return nil }}})
		}()
		time.Sleep(49*time.Hour + time.Minute) // the period in which jobs are scheduled
		cancel()
		<-ended
		want := []time.Duration{0, time.Hour, 2 * time.Hour, 26 * time.Hour}
		if len(done["daily"]) != len(want) {
			t.Fatalf("done at %v, want %v", done["daily"], want)
		}
		for i, at := range done["daily"] {
			if at != want[i] {
				t.Errorf("done at %v, want %v", done["daily"], want)
			}
		}
	})
}
