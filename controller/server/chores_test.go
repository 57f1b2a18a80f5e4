package server

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestChoreRunsAtStartAndRetriesWithinAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 49*time.Hour)
		defer cancel()
		var got []time.Duration
		start := time.Now()
		err := chore{"daily", 24 * time.Hour, func(_ context.Context, now time.Time) error {
			if got = append(got, now.Sub(start)); len(got) <= 2 {
				return errors.New("no space left on device")
			}
			return nil
		}}.run(ctx, slog.New(slog.DiscardHandler))
		if want := []time.Duration{0, time.Hour, 2 * time.Hour, 26 * time.Hour}; err != nil || !slices.Equal(got, want) {
			t.Errorf("ran at %v, %v; want %v", got, err, want)
		}
	})
}
