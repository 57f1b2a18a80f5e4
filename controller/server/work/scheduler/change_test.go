package scheduler

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"volant/controller/server/setup/jobs"
	"volant/internal/testkit/storetest"
)

const day = 24 * time.Hour

// It fires at start plus whole days. With both day fields that is Saturday, 10 January.
const twoDayFields = `{cron: "30 0 5,10,12 * sat", zone: UTC, missed: once`

func TestSettingDaysRepeatsNothing(t *testing.T) {
	f := newFixture(t, twoDayFields+"}")
	// As 0.2.0 left it, with the name that it uses.
	storetest.Exec(t, f.DB, "INSERT INTO schedules (name, seen) VALUES ('infra/site 0s30 0 5,10,12 * sat UTC false', $1)", start.UnixMilli())
	f.expect(3*day, 0) // 5 January has passed under the old meaning
	f.schedule(twoDayFields + ", days: any}")
	f.expect(7*day, 1)
	f.schedule(twoDayFields + ", days: both}")
	f.expect(7*day+time.Second, 1)
	f.schedule(twoDayFields + ", days: any}")
	f.expect(7*day+2*time.Second, 1)
	f.expect(9*day, 2)
	f.expectSkipped()
	if n := storetest.Value[int](t, f.DB, "SELECT count(*) FROM schedules"); n != 1 {
		t.Errorf("got %d rows, want the stored one to be continued", n)
	}
}

func TestSettingDaysLosesNothing(t *testing.T) {
	f := newFixture(t, twoDayFields+", days: both}")
	f.expect(time.Hour, 0)
	f.schedule(twoDayFields + ", days: any}")
	f.expect(7*day+time.Second, 1) // the change is noticed just after a time
}

func TestChangingSpreadMovesEachTimeOnce(t *testing.T) {
	const daily = `{cron: "30 0 * * *", zone: UTC`
	f := newFixture(t, daily+"}")
	f.expect(time.Hour, 0)
	f.expect(day, 1)
	f.schedule(daily + ", spread: 20h}")
	offset := f.entries()[0].Offset(f.entries()[0].name)
	if offset < 2*maxClockStep {
		t.Fatalf("the test needs a large offset, got %s", offset)
	}
	f.expect(day+time.Second, 1)
	f.expect(day+offset, 1)
	f.expect(2*day+offset, 2)
	f.expect(3*day+offset/2, 2)
	f.schedule(daily + "}")
	f.expect(3*day+offset/2, 3) // it was still to come, and is now in the past
	f.expect(4*day, 4)
	f.expectSkipped()
}

func TestWarningIsLoggedOnce(t *testing.T) {
	f := newFixture(t, twoDayFields+"}")
	var log strings.Builder
	f.Log = slog.New(slog.NewTextHandler(&log, nil))
	f.expect(0, 0)
	if n := strings.Count(log.String(), "days: any"); n != 1 {
		t.Errorf("want one warning in:\n%s", &log)
	}
}

func TestScheduleAddedJustBeforeItsTimeFires(t *testing.T) {
	f := newFixture(t, "{every: 1h}")
	f.now = start.Add(30*time.Minute - time.Second)
	ctx, cancel := context.WithTimeout(t.Context(), reloadInterval/2)
	defer cancel()
	changed, added, passes := make(chan struct{}, 1), f.Jobs, 0
	f.JobsChanged = changed
	f.Jobs = func(yield func(string, *jobs.Job) bool) {
		passes++
		switch passes {
		case 1: // the job is added during this pass
			changed <- struct{}{}
		case 2:
			added(yield)
			changed <- struct{}{}
		default:
			cancel()
		}
	}
	must(t, f.Run(ctx))

	f.Jobs = added
	f.expect(30*time.Minute, 1)
}
