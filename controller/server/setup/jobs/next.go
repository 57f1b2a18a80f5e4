package jobs

import (
	"hash/fnv"
	"time"
)

// Next returns the first scheduled time after another, or zero if there is none. name determines the offset of
// a schedule with a spread.
//
// Where clocks change, a time of day that does not exist fires at the first minute that
// does, and one that occurs twice fires once. Schedules that have no hour, such as
// "*/30 * * * *", follow elapsed time.
func (s *Schedule) Next(name string, after time.Time) time.Time {
	late := s.Offset(name)
	after = after.Add(-late)
	next := s.next(after)
	if next.IsZero() {
		return next
	}
	return next.Add(late)
}

// Offset is the fixed delay that Spread gives to the schedule with this name.
func (s *Schedule) Offset(name string) time.Duration {
	if s.Spread <= 0 {
		return 0
	}
	h := fnv.New64a()
	_, _ = h.Write([]byte(name)) // never fails
	return time.Duration(h.Sum64() % uint64(s.Spread)).Truncate(time.Second)
}

func (s *Schedule) next(after time.Time) time.Time {
	if s.Every > 0 { // counted from a fixed midnight UTC, so that a restart changes nothing
		every := time.Duration(s.Every)
		return after.Truncate(every).Add(every)
	}
	if s.At != "" {
		if at := s.once(); at.After(after) {
			return at
		}
		return time.Time{}
	}
	zone, err := zoneOf(s.Zone)
	if err != nil {
		return time.Time{}
	}
	times, err := s.parseCron()
	if err != nil {
		return time.Time{}
	}
	if !s.namesHours() {
		return times.Next(after.In(zone))
	}
	// Wall-clock time without a zone, in which each time occurs once.
	wall := after.In(zone)
	wall = time.Date(wall.Year(), wall.Month(), wall.Day(), wall.Hour(), wall.Minute(), wall.Second(), 0, time.UTC)
	for from := wall.Add(-3 * time.Hour); ; { // clocks may have been put back since
		next := times.Next(from)
		if next.IsZero() {
			return next
		}
		if at := fromWallClock(next, zone); at.After(after) {
			return at
		}
		from = next
	}
}

// fromWallClock returns when a wall-clock time first occurs in a zone, or the first moment after a gap.
func fromWallClock(wall time.Time, zone *time.Location) time.Time {
	shows := func(t time.Time) time.Time {
		t = t.In(zone)
		return time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), 0, time.UTC)
	}
	// No zone is more than a day away from UTC, and none changes its offset twice in two days.
	low, high := wall.Add(-26*time.Hour), wall.Add(26*time.Hour)
	_, before := low.In(zone).Zone()
	_, then := high.In(zone).Zone()
	first := wall.Add(-time.Duration(before) * time.Second)
	if shows(first).Equal(wall) {
		return first.In(zone)
	}
	second := wall.Add(-time.Duration(then) * time.Second)
	if shows(second).Equal(wall) {
		return second.In(zone)
	}
	for high.Sub(low) > time.Second { // the moment at which clocks change
		middle := low.Add(high.Sub(low) / 2)
		if _, offset := middle.In(zone).Zone(); offset == before {
			low = middle
		} else {
			high = middle
		}
	}
	return high.Truncate(time.Second).In(zone)
}

// Period returns the interval of the schedule, or 0 for a cron schedule.
func (s *Schedule) Period() time.Duration { return time.Duration(s.Every) }
