package strategy

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// TestBlockedJobsDoNotDelayOthers: jobs that block hold up no other, and close waits for all of them.
func TestBlockedJobsDoNotDelayOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rounds, jobs = 3, 1000
		var d drivers
		var done atomic.Int32
		begin := time.Now()
		for range rounds {
			time.Sleep(time.Second) // the interval between rounds
			for i := range jobs {
				d.do(func() {
					time.Sleep(time.Duration(i%3) * time.Second) // the duration of the job
					done.Add(1)
				})
			}
		}
		d.close()
		if took := time.Since(begin); done.Load() != rounds*jobs || took != (rounds+2)*time.Second {
			t.Errorf("%d jobs in %s", done.Load(), took)
		}
	})
}
