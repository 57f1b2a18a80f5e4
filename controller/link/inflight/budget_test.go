package inflight

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func shares(b *Budget, n int) []Share {
	s := make([]Share, n)
	for i := range s {
		b.Begin(&s[i])
	}
	return s
}

// hold asks for room in a goroutine, which ends with the test, and reports the outcome.
func hold(ctx context.Context, s *Share, bytes int) chan error {
	done := make(chan error, 1)
	go func() { done <- s.Hold(ctx, bytes) }()
	synctest.Wait()
	return done
}

func TestResultsThatWaitToBeShownKeepTheirRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := shares(new(Budget), 3)
		if len(hold(t.Context(), &s[0], 3*Limit)) == 0 {
			t.Fatal("a result above the limit waits although no room is used")
		}
		bytes := s[0].Pass()
		third, second := hold(t.Context(), &s[2], Limit), hold(t.Context(), &s[1], Limit)
		time.Sleep(time.Minute) // fake time: the terminal is slow
		if len(second)+len(third) > 0 {
			t.Fatal("a result got room above the limit")
		}
		s[0].Release(bytes)
		synctest.Wait()
		if got := []int{len(second), len(third)}; !slices.Equal(got, []int{1, 0}) {
			t.Errorf("want room for the earlier task only, got %v", got)
		}
	})
}

func TestOnlyUnpinnedRoomIsTakenBack(t *testing.T) {
	for _, pinned := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := shares(new(Budget), 2)
			hold(t.Context(), &s[0], Limit)
			if pinned {
				s[0].Pin()
			}
			ctx, cancel := context.WithTimeout(t.Context(), 2*stalledAfter)
			defer cancel()
			if err := s[1].Hold(ctx, 1); errors.Is(err, context.DeadlineExceeded) != pinned {
				t.Errorf("pinned %v: got %v", pinned, err)
			}
		})
	}
}

func TestFavoredShareHasRoomForOneResult(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := new(Budget)
		s := shares(b, 2)
		hold(t.Context(), &s[1], Limit)
		s[1].Pass()
		first := hold(t.Context(), &s[0], 1)
		b.Favor(&s[0])
		synctest.Wait()
		s[0].Pass()
		if second := hold(t.Context(), &s[0], 1); len(first) != 1 || len(second) != 0 {
			t.Errorf("want room for the first result only, got %d and %d", len(first), len(second))
		}
	})
}

func TestDiscardedResultsFreeTheirRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := new(Budget)
		s := shares(b, 3)
		hold(t.Context(), &s[0], Limit)
		bytes := s[0].Pass()
		second, third := hold(t.Context(), &s[1], Limit), hold(t.Context(), &s[2], Limit)
		b.Discard()
		s[0].Release(bytes)
		synctest.Wait()
		if len(second) != 1 || len(third) != 0 {
			t.Fatalf("want room for the second result only, got %d and %d", len(second), len(third))
		}
		s[1].Pass()
		synctest.Wait()
		if len(third) != 1 {
			t.Error("a result that is not shown keeps its room")
		}
	})
}
