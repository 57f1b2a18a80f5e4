package jobs

import (
	"strings"
	"testing"
	"time"
)

func TestCronTimesIn2027(t *testing.T) {
	for _, c := range []struct {
		cron      string
		both, any int
	}{
		{"0 3 1,15 * 5", 4, 73},
		{"0 3 1,15 * FRI", 4, 73},
		{"0 3 1 * 7", 1, 63}, // 7 and 0 are Sunday
		{"0 3 1 * 0", 1, 63},
		{"0 3 1 * sun", 1, 63},
		{"0 3 1-7 * mon", 12, 124},
		{"0 3 1 jan-mar 5-7", 1, 41},
		{"0 3 1 * mon-sun", 12, 365},
		{"0 3 1-31 * mon", 52, 365},
		{"0 3 1,* * mon", 52, 365},
		{"0 3 L * fri#L", 2, 22},
		{"0 3 30 2 mon", 0, 4},
		// A field that starts with * makes crontab require both.
		{"0 3 */2 * mon", 27, 27},
		{"0 3 1 * */2", 5, 5},
		{"0 3 ? * mon", 52, 52},
		{"0 3 1 * *", 12, 12},
		{"@weekly", 52, 52},
	} {
		for days, want := range map[Days]int{"": c.any, DaysBoth: c.both, DaysAny: c.any} {
			s := &Schedule{Cron: c.cron, Zone: "Europe/Berlin", Days: days}
			got := 0
			for at := s.Next("", time.Date(2026, 12, 31, 12, 0, 0, 0, time.UTC)); at.Year() == 2027; at = s.Next("", at) {
				got++
			}
			if got != want {
				t.Errorf("%q with days %q: got %d times, want %d", c.cron, days, got, want)
			}
			if warns := days == "" && c.both != c.any; (s.Warning() != "") != warns {
				t.Errorf("%q with days %q: got the warning %q, want one: %t", c.cron, days, s.Warning(), warns)
			}
		}
	}
}

func TestShortCronIntervalWarns(t *testing.T) {
	for cron, warns := range map[string]bool{"@every 10s": true, "@every 59s": true, "@every 60s": false, "@every 1h": false} {
		s := &Schedule{Cron: cron, Zone: "UTC"}
		if s.Mistake() != "" || strings.Contains(s.Warning(), "once a minute") != warns {
			t.Errorf("%s: got the error %q and the warning %q; want no error, and a warning: %t", cron, s.Mistake(), s.Warning(), warns)
		}
	}
}
