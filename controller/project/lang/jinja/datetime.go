package jinja

import (
	"math"
	"slices"
	"time"

	"volant/internal/py/value"
)

// now asks the global function of that name, which notes that the template depends on the clock.
func (c *Context) now(utc bool) (time.Time, error) {
	fn, _ := lookupGlobal(c.table(), "now")
	v, err := c.Call(fn, Args{Pos: []any{utc}})
	t, _ := value.AsTime(v)
	return t, err
}

// instant is the point in time that t means: without a zone, it is local time.
func instant(t time.Time) time.Time {
	if value.IsNaive(t) {
		return value.WithZone(t, time.Local)
	}
	return t
}

func asTimezone(t time.Time, tz any) (any, error) {
	t = instant(t)
	if tz == nil {
		tz = value.ZoneOf(t.Local())
	}
	zone, err := wantZone(tz)
	return t.In(zone), err
}

// wantZone reads a tzinfo argument. The location is never nil.
func wantZone(v any) (*time.Location, error) {
	if zone, ok := v.(value.Zone); ok {
		return zone.Location(), nil
	}
	if v == nil {
		return value.Naive, nil
	}
	return value.Naive, value.TypeErrorf("tzinfo argument must be None or of a tzinfo subclass, not type '%s'", typeName(v))
}

func fromTimestamp(v any) (time.Time, error) {
	seconds, isFloat := v.(float64)
	if !isFloat {
		n, err := wantInt(v)
		return time.Unix(int64(n), 0), err
	}
	whole, fraction := math.Modf(seconds)
	return time.Unix(int64(whole), int64(math.RoundToEven(fraction*1e6))*1000), nil
}

func fromISOCalendar(_ *Context, like any, args []any) (any, error) {
	var n [3]int
	for i := range n {
		var err error
		if n[i], err = wantInt(args[i]); err != nil {
			return nil, err
		}
	}
	if n[2] < 1 || n[2] > 7 {
		return nil, value.ValueErrorf("Invalid day: %d (range is [1, 7])", n[2])
	}
	t := value.ISODate(n[0], n[1], n[2])
	if year, _ := t.ISOWeek(); year != n[0] {
		return nil, value.ValueErrorf("Invalid week: %d", n[1])
	}
	return checkedTime(like, t, nil)
}

// checkedTime returns t in the type of like, unless there is an error or Python has no such year.
func checkedTime(like any, t time.Time, err error) (any, error) {
	if err == nil && (t.Year() < 1 || t.Year() > 9999) {
		err = value.ValueErrorf("year %d is out of range", t.Year())
	}
	return value.TimeLike(like, t), err
}

var timespecs = map[string]string{
	"hours": "15", "minutes": "15:04", "seconds": time.TimeOnly, "milliseconds": "15:04:05.000", "microseconds": "15:04:05.000000",
}

func isoFormat(t time.Time, sep string, timespec any) (string, error) {
	if layout, ok := timespecs[value.Str(timespec)]; ok {
		return value.FormatTimeAs(t, sep, layout), nil
	}
	if value.Str(timespec) != "auto" {
		return "", value.ValueErrorf("Unknown timespec value")
	}
	return value.FormatTime(t, sep), nil
}

func timeTuple(t time.Time, dst int64) value.Tuple {
	return value.NamedTuple("time.struct_time", "tm_year tm_mon tm_mday tm_hour tm_min tm_sec tm_wday tm_yday tm_isdst",
		int64(t.Year()), int64(t.Month()), int64(t.Day()), int64(t.Hour()), int64(t.Minute()), int64(t.Second()),
		int64(t.Weekday()+6)%7, int64(t.YearDay()), dst)
}

// replaceTime is the method replace of a datetime, date or time.
func replaceTime(v any, args value.Tuple, named *value.Dict) (any, error) {
	order := []string{"year", "month", "day", "hour", "minute", "second", "microsecond", "tzinfo", "fold"}
	t, _ := value.AsTime(v)
	own, fields := timeFields(v), timeFields(t)
	names := slices.DeleteFunc(slices.Clone(order), func(name string) bool { _, has := own[name]; return !has })
	if len(args) > len(names) {
		return nil, value.TypeErrorf("replace() takes at most %d arguments (%d given)", len(names), len(args))
	}
	for i, arg := range args {
		fields[names[i]] = arg
	}
	for key, arg := range named.All() {
		if !slices.Contains(names[len(args):], value.Str(key)) {
			return nil, value.TypeErrorf("%s is an invalid keyword argument for replace()", value.Repr(key))
		}
		fields[value.Str(key)] = arg
	}
	var n [7]int
	for i, name := range order[:len(n)] {
		var err error
		if n[i], err = wantInt(fields[name]); err != nil {
			return nil, err
		}
	}
	for i, limit := range [][2]int{1: {1, 12}, 3: {0, 23}, {0, 59}, {0, 59}, {0, 999999}} {
		if limit[1] > 0 && (n[i] < limit[0] || n[i] > limit[1]) {
			return nil, value.ValueErrorf("%s must be in %d..%d", order[i], limit[0], limit[1])
		}
	}
	zone, err := wantZone(fields["tzinfo"])
	t = time.Date(n[0], time.Month(n[1]), n[2], n[3], n[4], n[5], n[6]*1000, zone)
	if t.Day() != n[2] {
		return nil, value.ValueErrorf("day is out of range for month")
	}
	return checkedTime(v, t, err)
}
