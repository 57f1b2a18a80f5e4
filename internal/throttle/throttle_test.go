package throttle

import (
	"bytes"
	"context"
	"errors"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestThousandTransfersShareTheRateAndDoNotTimeOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const transfers, size, perSecond = 1000, 20 << 10, 10 << 10
		const total = transfers * size / perSecond * time.Second
		ctx, begin := With(t.Context(), New(perSecond)), time.Now()
		var wg sync.WaitGroup
		for range transfers {
			wg.Go(func() {
				ctx, cancel := WithTimeout(ctx, time.Second, context.DeadlineExceeded)
				defer cancel()
				n, err := Writer(ctx, io.Discard).Write(make([]byte, size))
				if took := time.Since(begin); n != size || err != nil || took < total*85/100 || took > total {
					t.Errorf("got %d bytes and %v after %s, want all in the last 15%% of %s", n, err, took, total)
				}
			})
		}
		wg.Wait()
	})
}

func TestNestedTimeoutsCountOnlyTheTimeBetweenWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := WithTimeout(With(t.Context(), New(1024)), 5*time.Second, context.DeadlineExceeded)
		defer cancel()
		inner, timer, stop := WithTimer(ctx, time.Second, errors.New("inner"))
		defer stop()
		timer.Reset(time.Hour)
		begin := time.Now()
		<-time.After(2 * time.Second)
		if err := Wait(inner, 61*1024); err != nil {
			t.Fatal(err)
		}
		<-ctx.Done()
		if took := time.Since(begin); took != 65*time.Second || !errors.Is(ctx.Err(), context.DeadlineExceeded) {
			t.Errorf("got %v after %s, want the deadline after 60 s of waiting and 5 s of work", ctx.Err(), took)
		}
	})
}

func TestWaitEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(With(t.Context(), New(1000)), 1500*time.Millisecond)
		defer cancel()
		begin := time.Now()
		if err := Wait(ctx, 1<<30); !errors.Is(err, context.DeadlineExceeded) || time.Since(begin) != 1500*time.Millisecond {
			t.Errorf("got %v after %s, want the context's error after 1.5 s", err, time.Since(begin))
		}
	})
}

func TestNoLimitWrapsNothing(t *testing.T) {
	r := bytes.NewReader(nil)
	if ctx := With(t.Context(), New(0)); ctx != t.Context() || Reader(ctx, r) != io.Reader(r) {
		t.Error("want the same context and reader")
	}
}
