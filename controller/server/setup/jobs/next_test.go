package jobs

import (
	"testing"
	"time"

	"volant/controller/project/yamlfile"
)

// TestNextHandlesClockChanges covers both daylight saving changes, in zones with different rules.
func TestNextHandlesClockChanges(t *testing.T) {
	for _, c := range []struct {
		zone, cron, after string
		want              []string
	}{
		// Spring: 02:30 does not exist, so the schedule fires at the first minute that does.
		{"Europe/Berlin", "30 2 * * *", "2026-03-28T12:00:00+01:00", []string{"2026-03-29T03:00:00+02:00", "2026-03-30T02:30:00+02:00"}},
		{"America/New_York", "30 2 * * *", "2026-03-07T12:00:00-05:00", []string{"2026-03-08T03:00:00-04:00", "2026-03-09T02:30:00-04:00"}},
		{"Australia/Lord_Howe", "15 2 * * *", "2026-10-03T12:00:00+10:30", []string{"2026-10-04T02:30:00+11:00", "2026-10-05T02:15:00+11:00"}}, // half an hour
		{"America/Santiago", "30 0 * * *", "2026-09-05T12:00:00-04:00", []string{"2026-09-06T01:00:00-03:00", "2026-09-07T00:30:00-03:00"}},    // at midnight
		// Fall: 02:30 occurs twice, and fires once.
		{"Europe/Berlin", "30 2 * * *", "2026-10-24T12:00:00+02:00", []string{"2026-10-25T02:30:00+02:00", "2026-10-26T02:30:00+01:00"}},
		{"America/New_York", "30 1 * * *", "2026-10-31T12:00:00-04:00", []string{"2026-11-01T01:30:00-04:00", "2026-11-02T01:30:00-05:00"}},
		{"Australia/Lord_Howe", "45 1 * * *", "2026-04-04T12:00:00+11:00", []string{"2026-04-05T01:45:00+11:00", "2026-04-06T01:45:00+10:30"}},
		{"America/Santiago", "30 23 * * *", "2026-04-04T12:00:00-03:00", []string{"2026-04-04T23:30:00-03:00", "2026-04-05T23:30:00-04:00"}},
		{"Pacific/Chatham", "0 3 * * *", "2026-09-26T12:00:00+12:45", []string{"2026-09-27T03:45:00+13:45", "2026-09-28T03:00:00+13:45"}},
		{"Pacific/Chatham", "0 3 * * *", "2026-04-04T12:00:00+13:45", []string{"2026-04-05T03:00:00+13:45", "2026-04-06T03:00:00+12:45"}},
		{"Asia/Kathmandu", "30 2 * * *", "2026-03-28T12:00:00+05:45", []string{"2026-03-29T02:30:00+05:45", "2026-03-30T02:30:00+05:45"}}, // none
		// Descriptors are times of the day, too. In these zones clocks change at midnight.
		{"America/Santiago", "@daily", "2026-09-05T12:00:00-04:00", []string{"2026-09-06T01:00:00-03:00", "2026-09-07T00:00:00-03:00"}},
		{"America/Havana", "@daily", "2026-10-31T12:00:00-04:00", []string{"2026-11-01T00:00:00-04:00", "2026-11-02T00:00:00-05:00"}},
		{"America/Santiago", "@weekly", "2026-09-05T12:00:00-04:00", []string{"2026-09-06T01:00:00-03:00", "2026-09-13T00:00:00-03:00"}},
		{"America/Santiago", "0 */12 * * sun", "2026-09-04T12:00:00-04:00", []string{"2026-09-06T12:00:00-03:00", "2026-09-13T00:00:00-03:00"}},
		// A schedule without an hour follows elapsed time.
		{"Europe/Berlin", "*/30 * * * *", "2026-10-25T02:15:00+02:00", []string{"2026-10-25T02:30:00+02:00", "2026-10-25T02:00:00+01:00", "2026-10-25T02:30:00+01:00", "2026-10-25T03:00:00+01:00"}},
		{"Europe/Berlin", "0 * * * *", "2026-03-29T01:30:00+01:00", []string{"2026-03-29T03:00:00+02:00", "2026-03-29T04:00:00+02:00"}},
	} {
		at, err := time.Parse(time.RFC3339, c.after)
		if err != nil {
			t.Fatal(err)
		}
		s := &Schedule{Cron: c.cron, Zone: c.zone}
		for _, want := range c.want {
			at = s.Next("", at)
			if got := at.Format(time.RFC3339); got != want {
				t.Errorf("%s %s: %s, want %s", c.zone, c.cron, got, want)
				break
			}
		}
	}
}

func TestEveryKeepsIntervalWithSpread(t *testing.T) {
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	s := &Schedule{Every: yamlfile.Duration(10 * time.Minute)}
	if got := s.Next("a", at); !got.Equal(time.Date(2026, 1, 2, 3, 10, 0, 0, time.UTC)) {
		t.Errorf("every ten minutes: %s", got)
	}
	s.Spread = yamlfile.Duration(5 * time.Minute)
	a, b := s.Next("a", at), s.Next("b", at)
	if a.Equal(b) || s.Next("a", a).Sub(a) != 10*time.Minute {
		t.Errorf("spread: %s, %s", a, b)
	}
}
