package jobs

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/netresearch/go-cron"

	"volant/internal/lazyregexp"
)

// Days says how the day of month and the day of week of a cron expression combine. Unset means
// DaysAny.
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
	fields := withoutLongSteps(strings.Fields(s.Cron))
	times, err := parser.Parse(strings.Join(fields, " "))
	if err != nil || s.Days == DaysBoth || !NeedsDays(s.Cron) {
		return times, err
	}
	// The library's own option for this decides differently which fields count as starred.
	var either earliest
	for i, ignored := range []int{dayField, weekdayField} {
		f := slices.Clone(fields)
		f[ignored] = "*"
		if either[i], err = parser.Parse(strings.Join(f, " ")); err != nil {
			return nil, err
		}
	}
	return either, nil
}

// steppedRange matches a range of numbers with a step, such as 10-40/15 or */5.
var steppedRange = lazyregexp.New(`^(?:\*|(\d{1,2})-(\d{1,2}))/(\d{1,9})$`)

// withoutLongSteps replaces each range whose step leads past its end, such as */60 for minutes, by
// its first value. crontab accepts such a step, but the library does not.
func withoutLongSteps(fields []string) []string {
	bounds := [][2]int{{0, 59}, {0, 23}, {1, 31}, {1, 12}, {0, 7}}
	if len(fields) != len(bounds) {
		return fields
	}
	for i, field := range fields {
		parts := strings.Split(field, ",")
		for k, part := range parts {
			m := steppedRange.FindStringSubmatch(part)
			if m == nil {
				continue
			}
			first, last := bounds[i][0], bounds[i][1]
			if m[1] != "" { // the pattern allows only small numbers
				first, _ = strconv.Atoi(m[1])
				last, _ = strconv.Atoi(m[2])
			}
			if step, _ := strconv.Atoi(m[3]); first <= last && last <= bounds[i][1] && first+step > last {
				parts[k] = strconv.Itoa(first)
			}
		}
		fields[i] = strings.Join(parts, ",")
	}
	return fields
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

// Warning describes a valid schedule that may not do what its author expects, or is "".
func (s *Schedule) Warning() string {
	if s.Days == "" && NeedsDays(s.Cron) {
		return fmt.Sprintf("The schedule %q runs on days that match either its day of month or its day of week, as in crontab. Volant 0.5.0 required both. "+
			"Set `days: both` to keep that, or `days: any` to confirm the new meaning.", s.Cron)
	}
	if interval, ok := strings.CutPrefix(strings.TrimSpace(s.Cron), "@every "); ok {
		if d, err := time.ParseDuration(strings.TrimSpace(interval)); err == nil && d < time.Duration(minInterval) {
			return fmt.Sprintf("The schedule %q runs more often than once a minute. Unless you need that, use `every: 1m` or longer.", s.Cron)
		}
	}
	return ""
}
