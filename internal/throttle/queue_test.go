package throttle

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestQueueStopsTimers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		task, cancel := WithTimeout(t.Context(), 10*time.Second, context.DeadlineExceeded)
		defer cancel()
		ctx, budget := WithBudget(task, 5*time.Second, func() {})
		defer budget.Stop()
		derived, release := context.WithCancel(ctx)
		defer release()

		var q Queue
		begin := time.Now()
		leave := q.Enter(t.Context())
		time.Sleep(time.Second) // counts, because the task does not depend on the work yet
		unfollow := q.Follow(ctx)
		time.Sleep(time.Hour) // in the queue
		leave()
		time.Sleep(time.Second) // the work
		unfollow()
		if left, total := budget.Left(), q.Total(); left != 3*time.Second || total != time.Hour+time.Second {
			t.Errorf("%v are left after a wait of %v", left, total)
		}

		<-derived.Done()
		if took := time.Since(begin); took != time.Hour+10*time.Second || !errors.Is(derived.Err(), context.DeadlineExceeded) {
			t.Errorf("the task ended after %v with %v", took, derived.Err())
		}
	})
}

func TestBudgetCountsTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, budget := WithBudget(With(t.Context(), New(1)), time.Minute, func() {})
		defer budget.Stop()
		defer Pause(ctx)()
		time.Sleep(time.Minute) // a connection attempt under a limit
		if left := budget.Left(); left != 0 {
			t.Errorf("%v are left", left)
		}
	})
}
