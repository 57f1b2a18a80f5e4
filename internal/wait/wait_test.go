package wait

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestSleepEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
		defer cancel()
		if first, second := Sleep(ctx, time.Minute), Sleep(ctx, time.Minute); !first || second || time.Since(start) != 90*time.Second {
			t.Errorf("expected true and false after 90s, got %v and %v after %s", first, second, time.Since(start))
		}
	})
}

func TestSignalKeepsOneAndDoesNotBlock(t *testing.T) {
	c := make(chan struct{}, 1)
	Signal(c)
	Signal(c)
	if len(c) != 1 {
		t.Errorf("expected one pending signal, got %d", len(c))
	}
}
