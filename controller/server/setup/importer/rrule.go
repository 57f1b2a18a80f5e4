package importer

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/controller/server/setup/jobs"
	"volant/internal/lazyregexp"
)

// maxRule bounds the text of a recurrence rule.
const maxRule = 10_000

var errRule = "its rule cannot be parsed"

// fromRules converts the recurrence rules of an AWX schedule (RFC 5545) to schedules with the same times. If
// that is impossible, why has the reason, and the result is the closest approximation, if any.
func fromRules(text string, now time.Time) (out []schedule, why string) {
	var (
		start time.Time
		rules []string
		zone  = "UTC"
	)
	if len(text) > maxRule {
		return nil, errRule
	}
	for part := range strings.FieldsSeq(text) {
		name, v, ok := strings.Cut(part, ":")
		name, parameter, _ := strings.Cut(name, ";")
		switch strings.ToUpper(name) {
		case "DTSTART":
			if tz, found := strings.CutPrefix(parameter, "TZID="); found {
				zone = tz
			}
			place, err := time.LoadLocation(zone)
			if err != nil || zone == "Local" || zone == "" {
				return nil, "it has the time zone " + line(zone) + ", which is unknown"
			}
			if start, err = time.ParseInLocation("20060102T150405", strings.TrimSuffix(v, "Z"), place); err != nil {
				return nil, errRule
			}
		case "RRULE":
			rules = append(rules, v)
		default:
			if ok {
				return nil, "it has exceptions (" + line(name) + ")"
			}
			return nil, errRule
		}
	}
	if start.IsZero() || len(rules) == 0 {
		return nil, errRule
	}
	for _, text := range rules {
		r, err := readRule(text)
		if err != nil {
			return nil, errRule
		}
		if len(rules) == 1 && r.count == 1 && len(r.by) == 0 && start.After(now) {
			return []schedule{once(start)}, ""
		}
		s, problem := r.schedule(start)
		if problem != "" {
			return nil, problem
		}
		if s.Cron != "" {
			s.Zone = zone
		}
		if !slices.ContainsFunc(out, func(o schedule) bool { return reflect.DeepEqual(o, s) }) {
			out = append(out, s)
		}
		why = cmp.Or(why, r.ends(start, now))
	}
	if why == "" && start.After(now) {
		why = "it does not start until " + start.Format(time.DateOnly)
	}
	return out, why
}

// once is the schedule of a single run.
func once(at time.Time) schedule {
	return schedule{At: strings.TrimSuffix(at.Format(time.DateTime), ":00"), Zone: at.Location().String()}
}

// rule is one RRULE.
type rule struct {
	freq     string
	interval int
	by       map[string][]string
	until    string
	count    int
}

func readRule(text string) (*rule, error) {
	r := &rule{interval: 1, by: map[string][]string{}}
	for part := range strings.SplitSeq(strings.ToUpper(text), ";") {
		key, v, ok := strings.Cut(part, "=")
		var err error
		switch {
		case part == "" || key == "WKST": // the first day of the week counts for intervals only
		case !ok || v == "":
			err = fmt.Errorf("%q has no value", part)
		case key == "FREQ":
			r.freq = v
		case key == "INTERVAL":
			r.interval, err = strconv.Atoi(v)
		case key == "COUNT":
			r.count, err = strconv.Atoi(v)
		case key == "UNTIL":
			r.until = v
		default:
			r.by[key] = strings.Split(v, ",")
		}
		if err != nil {
			return nil, err
		}
	}
	if r.interval < 1 || r.interval > 1_000_000 {
		return nil, fmt.Errorf("an interval of %d", r.interval)
	}
	return r, nil
}

// ends reports that a rule has an end, which Volant's schedules do not.
func (r *rule) ends(start, now time.Time) string {
	if r.count == 1 {
		return "it runs only once, on " + start.Format("2006-01-02 15:04")
	}
	if r.count > 1 {
		return fmt.Sprintf("it ends after %d runs", r.count)
	}
	if r.until == "" {
		return ""
	}
	until, err := time.Parse("20060102", r.until[:min(len(r.until), 8)])
	if err != nil {
		return errRule
	}
	if until.Before(now.AddDate(0, 0, -1)) {
		return "it ended on " + until.Format(time.DateOnly)
	}
	return "it ends on " + until.Format(time.DateOnly)
}

// fields are those of cron. An empty list is every value.
type fields struct {
	minutes, hours, months []int
	days, weekdays         []string
}

// schedule returns the schedule of a rule, or says why no schedule has exactly its times.
func (r *rule) schedule(start time.Time) (schedule, string) {
	for key := range r.by {
		if !slices.Contains([]string{"BYMINUTE", "BYHOUR", "BYDAY", "BYMONTHDAY", "BYMONTH", "BYSETPOS"}, key) {
			return schedule{}, "cron has no equivalent of " + line(key)
		}
	}
	var f fields
	var err error
	lists := map[string]*[]int{"BYMINUTE": &f.minutes, "BYHOUR": &f.hours, "BYMONTH": &f.months}
	most := map[string]int{"BYMINUTE": 59, "BYHOUR": 23, "BYMONTH": 12}
	for key, list := range lists {
		if *list, err = numbers(r.by[key], most[key]); err != nil {
			return schedule{}, errRule
		}
	}
	if why := r.clock(start, &f); why != "" {
		if every := r.every(); every != "" {
			return schedule{Every: every, differs: misaligned(every, start)}, ""
		}
		return schedule{}, why
	}
	if why := r.days(start, &f); why != "" {
		return schedule{}, why
	}
	cron := strings.Join([]string{
		numberField(f.minutes, 0, 59), numberField(f.hours, 0, 23), textField(f.days), numberField(f.months, 1, 12), textField(f.weekdays),
	}, " ")
	if jobs.NeedsDays(cron) { // in RFC 5545, each BY part narrows the others
		return schedule{Cron: cron, Days: jobs.DaysBoth}, ""
	}
	return schedule{Cron: cron}, ""
}

// misaligned explains why `every` does not have the times of an interval that counts from start,
// or returns "" if it has.
func misaligned(every string, start time.Time) string {
	d, _ := time.ParseDuration(every) // see rule.every
	if start.Truncate(d).Equal(start) && start.Location() == time.UTC {
		return ""
	}
	return fmt.Sprintf("it counted from %s, but every counts from midnight UTC and ignores daylight saving time", start.Format("2006-01-02 15:04 MST"))
}

// every returns the interval of a rule that has no other parts, for intervals that do not divide an hour or a day.
func (r *rule) every() string {
	unit := map[string]string{"MINUTELY": "m", "HOURLY": "h"}[r.freq]
	if unit == "" || len(r.by) > 0 {
		return ""
	}
	return strconv.Itoa(r.interval) + unit
}

// clock finds the minutes and hours.
func (r *rule) clock(start time.Time, f *fields) string {
	freq, interval := r.freq, r.interval
	if freq == "MINUTELY" && interval%60 == 0 {
		freq, interval = "HOURLY", interval/60
		if len(f.minutes) > 0 {
			return "its minutes are restricted twice"
		}
	}
	uneven := fmt.Sprintf("an interval of %d does not fit into an hour or a day, and it has other conditions", r.interval)
	switch freq {
	case "MINUTELY":
		if 60%interval != 0 {
			return uneven
		}
		if f.minutes = intersect(steps(start.Minute(), interval, 0, 59), f.minutes); len(f.minutes) == 0 {
			return "it never matches a date"
		}
	case "HOURLY":
		if 24%interval != 0 {
			return uneven
		}
		if f.hours = intersect(steps(start.Hour(), interval, 0, 23), f.hours); len(f.hours) == 0 {
			return "it never matches a date"
		}
	case "DAILY", "WEEKLY", "MONTHLY", "YEARLY":
		if len(f.hours) == 0 {
			f.hours = []int{start.Hour()}
		}
	default:
		return "it repeats " + line(strings.ToLower(r.freq))
	}
	if len(f.minutes) == 0 {
		f.minutes = []int{start.Minute()}
	}
	return ""
}

var weekdays = map[string]string{"SU": "sun", "MO": "mon", "TU": "tue", "WE": "wed", "TH": "thu", "FR": "fri", "SA": "sat"}

// days finds days, months and days of the week.
func (r *rule) days(start time.Time, f *fields) string {
	monthDays, byDay, position := r.by["BYMONTHDAY"], r.by["BYDAY"], r.by["BYSETPOS"]
	switch {
	case r.interval > 1 && (r.freq == "DAILY" || r.freq == "WEEKLY" || r.freq == "YEARLY"):
		return fmt.Sprintf("cron cannot express an interval of %d %s", r.interval, map[string]string{"DAILY": "days", "WEEKLY": "weeks", "YEARLY": "years"}[r.freq])
	case r.freq == "MONTHLY" && 12%r.interval != 0:
		return fmt.Sprintf("cron cannot express an interval of %d months", r.interval)
	case r.freq == "MONTHLY" && r.interval > 1:
		if f.months = intersect(steps(int(start.Month()), r.interval, 1, 12), f.months); len(f.months) == 0 {
			return "it never matches a date"
		}
	}
	if len(monthDays)+len(byDay) == 0 { // the start says the day
		switch r.freq {
		case "WEEKLY":
			f.weekdays = []string{strings.ToLower(start.Weekday().String()[:3])}
		case "YEARLY":
			if len(f.months) == 0 {
				f.months = []int{int(start.Month())}
			}
			f.days = []string{strconv.Itoa(start.Day())}
		case "MONTHLY":
			f.days = []string{strconv.Itoa(start.Day())}
		}
	}
	if len(position) > 0 {
		return r.position(f)
	}
	for _, d := range monthDays {
		n, err := strconv.Atoi(d)
		switch {
		case err != nil || n == 0 || n > 31 || n < -31:
			return errRule
		case n == -1:
			f.days = append(f.days, "L")
		case n < 0:
			f.days = append(f.days, "L-"+strconv.Itoa(-n-1))
		default:
			f.days = append(f.days, strconv.Itoa(n))
		}
	}
	for _, d := range byDay {
		name := weekdays[d[max(len(d)-2, 0):]]
		if name == "" {
			return errRule
		}
		if nth := d[:len(d)-2]; nth != "" {
			if r.freq != "MONTHLY" && (r.freq != "YEARLY" || len(f.months) == 0) {
				return "it counts days of the week in a year"
			}
			suffix := occurrence(nth)
			if suffix == "" {
				return "cron cannot express the day " + line(d)
			}
			name += suffix
		}
		f.weekdays = append(f.weekdays, name)
	}
	return ""
}

// position is the value of BYSETPOS, as in the first Monday or the last day.
func (r *rule) position(f *fields) string {
	byDay, position := r.by["BYDAY"], r.by["BYSETPOS"]
	const other = "cron has no equivalent of its BYSETPOS"
	if r.freq != "MONTHLY" && (r.freq != "YEARLY" || len(f.months) != 1) || len(position) != 1 || len(r.by["BYMONTHDAY"]) > 0 || len(f.hours) != 1 || len(f.minutes) != 1 {
		return other
	}
	switch len(byDay) {
	case 1:
		name, suffix := weekdays[byDay[0]], occurrence(position[0])
		if name == "" || suffix == "" {
			return other
		}
		f.weekdays = []string{name + suffix}
		return ""
	case 7: // any day
		n, err := strconv.Atoi(position[0])
		for _, d := range byDay {
			if weekdays[d] == "" {
				return other
			}
		}
		if err == nil && n >= 1 && n <= 31 {
			f.days = []string{strconv.Itoa(n)}
			return ""
		}
		if n == -1 {
			f.days = []string{"L"}
			return ""
		}
	}
	return other
}

// occurrence returns the cron syntax for the first or last day of its kind in a month.
func occurrence(text string) string {
	n, err := strconv.Atoi(text)
	switch {
	case err == nil && n >= 1 && n <= 5:
		return "#" + strconv.Itoa(n)
	case n == -1:
		return "#L"
	}
	return ""
}

// steps are all values of a field that are a multiple of interval away from one.
func steps(from, interval, least, most int) []int {
	var out []int
	for n := least + (from-least)%interval; n <= most; n += interval {
		out = append(out, n)
	}
	return out
}

// intersect returns the intersection of two lists. An empty list restricts nothing.
func intersect(list, other []int) []int {
	if len(other) == 0 {
		return list
	}
	return slices.DeleteFunc(list, func(n int) bool { return !slices.Contains(other, n) })
}

func numbers(list []string, most int) ([]int, error) {
	var out []int
	for _, text := range list {
		n, err := strconv.Atoi(text)
		if err != nil || n < 0 || n > most {
			return nil, fmt.Errorf("%q is out of range", text)
		}
		out = append(out, n)
	}
	slices.Sort(out)
	return slices.Compact(out), nil
}

// numberField writes values as cron does: *, */15, or one by one.
func numberField(list []int, least, most int) string {
	switch n := len(list); {
	case n == 0 || n == most-least+1:
		return "*"
	case n > 2 && list[0] == least && slices.Equal(list, steps(least, list[1]-least, least, most)):
		return "*/" + strconv.Itoa(list[1]-least)
	}
	var out []string
	for _, n := range list {
		out = append(out, strconv.Itoa(n))
	}
	return strings.Join(out, ",")
}

func textField(list []string) string { return cmp.Or(strings.Join(list, ","), "*") }

// fromCron reads a schedule of Semaphore, whose cron may have a zone before it. zone is used
// where it has none.
func fromCron(text, zone string) (schedule, string) {
	text = strings.TrimSpace(text)
	for _, prefix := range []string{"CRON_TZ=", "TZ="} {
		if rest, ok := strings.CutPrefix(text, prefix); ok {
			zone, text, _ = strings.Cut(rest, " ")
			text = strings.TrimSpace(text)
			break
		}
	}
	if span, ok := strings.CutPrefix(text, "@every "); ok {
		d, err := time.ParseDuration(strings.TrimSpace(span))
		if err != nil || d < time.Minute || d%time.Minute != 0 {
			return schedule{}, "its interval is not a whole number of minutes"
		}
		if d%time.Hour == 0 {
			return schedule{Every: strconv.Itoa(int(d/time.Hour)) + "h"}, ""
		}
		return schedule{Every: strconv.Itoa(int(d/time.Minute)) + "m"}, ""
	}
	f := strings.Fields(text)
	if len(f) == 0 {
		return schedule{}, "it has no cron expression"
	}
	if len(f) != 5 {
		return schedule{Cron: text, Zone: zone}, ""
	}
	// Semaphore's library, robfig/cron, runs on days that match either day field, unless one has a
	// plain * in its list. Unlike crontab, it does not count a step such as */2 as a star.
	s := schedule{Zone: zone, Days: jobs.DaysAny}
	if everyDay.MatchString(f[2]) || everyDay.MatchString(f[4]) {
		s.Days = jobs.DaysBoth
	} else {
		f[2] = starStep.ReplaceAllString(f[2], "1-31/")
		f[4] = starStep.ReplaceAllString(f[4], "0-6/")
	}
	f[4] = openStep.ReplaceAllString(f[4], "$1-6/") // its week ends with 6, not 7
	if s.Cron = strings.Join(f, " "); !jobs.NeedsDays(s.Cron) {
		s.Days = ""
	}
	return s, ""
}

var (
	everyDay = lazyregexp.New(`(^|,)[*?](/1)?(,|$)`)
	starStep = lazyregexp.New(`^[*?]/`)
	openStep = lazyregexp.New(`((?:^|,)\w+)/`)
)
