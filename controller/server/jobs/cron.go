package jobs

import (
	"fmt"
	"strings"
	"time"

	"github.com/netresearch/go-cron"
)

// Days says how the day of month and the day of week of a cron expression combine. Unset means DaysBoth.
type Days string

// The values of Days.
const (
	DaysAny  Days = "any" // as in crontab(5)
	DaysBoth Days = "both"
)

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *Days) UnmarshalText(text []byte) error { return choose(d, text, DaysAny, DaysBoth) }

var parser = cron.MustNewParser(cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow | cron.Descriptor | cron.DowNth | cron.DowLast | cron.DomL)

// Positions in a cron expression.
const (
	hourField    = 1
	dayField     = 2
	weekdayField = 4
)

// NeedsDays reports whether Days affects the times of a cron expression. crontab(5) requires both
// day fields to match if one of them starts with *, even if that is a step such as */2.
func NeedsDays(expression string) bool {
	f := strings.Fields(expression)
	starred := func(field string) bool { return field[0] == '*' || field[0] == '?' }
	return len(f) == 5 && !starred(f[dayField]) && !starred(f[weekdayField])
}

// parseCron returns the times of the schedule's cron expression.
func (s *Schedule) parseCron() (cron.Schedule, error) {
	times, err := parser.Parse(s.Cron)
	if err != nil || s.Days != DaysAny || !NeedsDays(s.Cron) {
		return times, err
	}
	// The library's own option for this decides differently which fields count as starred.
	var either earliest
	for i, ignored := range []int{dayField, weekdayField} {
		f := strings.Fields(s.Cron)
		f[ignored] = "*"
		if either[i], err = parser.Parse(strings.Join(f, " ")); err != nil {
			return nil, err
		}
	}
	return either, nil
}

// earliest has the times of two schedules.
type earliest [2]cron.Schedule

// Next implements cron.Schedule.
func (e earliest) Next(after time.Time) time.Time {
	a, b := e[0].Next(after), e[1].Next(after)
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// namesHours reports whether the cron expression means times of the day rather than an interval.
func (s *Schedule) namesHours() bool {
	f := strings.Fields(s.Cron)
	if strings.HasPrefix(f[0], "@") {
		return f[0] != "@every" && f[0] != "@hourly"
	}
	return !strings.HasPrefix(f[hourField], "*")
}

// Warning describes a valid schedule that probably does not do what its author expects, or is "".
func (s *Schedule) Warning() string {
	if s.Days == "" && NeedsDays(s.Cron) {
		return fmt.Sprintf("The schedule %q runs only on days that match both its day of month and its day of week; crontab would run it on days that match either. "+
			"Set `days: both` to keep this, or `days: any` to follow crontab.", s.Cron)
	}
	if interval, ok := strings.CutPrefix(strings.TrimSpace(s.Cron), "@every "); ok {
		if d, err := time.ParseDuration(strings.TrimSpace(interval)); err == nil && d < time.Duration(minInterval) {
			return fmt.Sprintf("The schedule %q runs more often than once a minute, which is not supported. Use `every: 1m` or longer.", s.Cron)
		}
	}
	return ""
}
