package fleet

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyASentSubTaskOutlastsAnInterrupt(t *testing.T) {
	for _, c := range []struct {
		name           string
		sent, deadline bool
		want           time.Duration
	}{
		{"sent", true, false, time.Second + finishTimeout},
		{"not sent", false, false, time.Second},
		{"timeout of the task", true, true, time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			limit := 24 * time.Hour
			if c.deadline {
				limit = time.Second
			}
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			defer cancel()
			if !c.deadline {
				time.AfterFunc(time.Second, cancel)
			}
			var sent, notified atomic.Bool
			sent.Store(c.sent)

			start := time.Now()
			lasting, release := untilFinished(ctx, &sent, func() { notified.Store(true) })
			defer release()
			<-lasting.Done()

			if got := time.Since(start); got != c.want {
				t.Errorf("%s: expected the sub-task to be canceled after %v, got %v", c.name, c.want, got)
			}
			if want := c.want > time.Second; notified.Load() != want {
				t.Errorf("%s: expected notified to be %v", c.name, want)
			}
		})
	}
}
