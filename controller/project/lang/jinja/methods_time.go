package jinja

import (
	"maps"
	"math/big"
	"strings"
	"time"
	"unicode/utf8"

	"volant/internal/py/value"
)

// otherMethod finds methods of the rarer types.
func otherMethod(v any, name string) *method {
	switch v.(type) {
	case *big.Int:
		return intMethods[name]
	case time.Time:
		return timeMethods[name]
	case value.Date:
		return dateMethods[name]
	case value.TimeOfDay:
		return clockMethods[name]
	case value.Delta:
		return deltaMethods[name]
	case value.Zone:
		return zoneMethods[name]
	}
	return nil
}

// fieldOf finds an attribute that is no method.
func fieldOf(v any, name string) (any, bool, error) {
	switch x := v.(type) {
	case int64, bool, *big.Int:
		switch name {
		case "real", "numerator":
			n, err := value.Positive(x)
			return n, true, err
		case "imag":
			return int64(0), true, nil
		case "denominator":
			return int64(1), true, nil
		}
	case float64:
		switch name {
		case "real":
			return x, true, nil
		case "imag":
			return 0.0, true, nil
		}
	case time.Time, value.Date, value.TimeOfDay:
		field, ok := timeFields(x)[name]
		return field, ok, nil
	case value.Delta:
		days, secs, us := x.Parts()
		field, ok := map[string]any{"days": days, "seconds": secs, "microseconds": us, "resolution": value.Delta(1)}[name]
		return field, ok, nil
	case value.Zone:
		return value.Zone{}, name == "utc", nil
	case value.Tuple:
		field, ok := x.Field(name)
		return field, ok, nil
	}
	return nil, false, nil
}

// timeFields are the attributes of a datetime, date or time.
func timeFields(v any) map[string]any {
	t, _ := value.AsTime(v)
	fields := map[string]any{
		"min": value.TimeLike(v, time.Time{}.In(value.Naive)), "max": value.TimeLike(v, time.Date(9999, 12, 31, 23, 59, 59, 999999000, value.Naive)),
		"resolution": 86400 * value.Second,
	}
	if _, isTime := v.(value.TimeOfDay); !isTime {
		fields["year"], fields["month"], fields["day"] = int64(t.Year()), int64(t.Month()), int64(t.Day())
	}
	if _, isDate := v.(value.Date); !isDate {
		fields["hour"], fields["minute"], fields["second"] = int64(t.Hour()), int64(t.Minute()), int64(t.Second())
		fields["microsecond"], fields["fold"], fields["resolution"] = int64(t.Nanosecond()/1000), int64(0), value.Delta(1)
		fields["tzinfo"] = ofZone(t, value.ZoneOf(t))
	}
	return fields
}

// ofZone is v, or None if t has no zone.
func ofZone(t time.Time, v any) any {
	if value.IsNaive(t) {
		return nil
	}
	return v
}

type methodFuncs = map[string]func(c *Context, recv any, a []any) (any, error)

// timed wraps a method of a point in time; dates are midnight.
func timed(fn func(t time.Time, a []any) (any, error)) func(*Context, any, []any) (any, error) {
	return func(_ *Context, r any, a []any) (any, error) {
		t, _ := value.AsTime(r)
		return fn(t, a)
	}
}

// methodsFrom makes one table of several.
func methodsFrom(tables ...methodFuncs) map[string]*method {
	all := methodFuncs{}
	for _, t := range tables {
		maps.Copy(all, t)
	}
	return methods(all)
}

// commonFuncs are methods of dates, times and datetimes.
var commonFuncs = methodFuncs{
	"strftime(format)": timed(func(t time.Time, a []any) (any, error) {
		layout, err := wantText(a[0], "strftime() argument 1")
		return value.DatetimeStrftime(layout, t), err
	}),
	"fromisoformat(text, /)": func(_ *Context, r any, a []any) (any, error) {
		text, ok := value.Text(a[0])
		if !ok {
			return nil, value.TypeErrorf("fromisoformat: argument must be str")
		}
		return value.ParseTime(r, text)
	},
	"replace(*args, **kwargs)": func(_ *Context, r any, a []any) (any, error) {
		return replaceTime(r, a[0].(value.Tuple), a[1].(*value.Dict))
	},
}

// calendarFuncs are methods of dates and datetimes.
var calendarFuncs = methodFuncs{
	"weekday()":    timed(func(t time.Time, _ []any) (any, error) { return int64(t.Weekday()+6) % 7, nil }),
	"isoweekday()": timed(func(t time.Time, _ []any) (any, error) { return int64(t.Weekday()+6)%7 + 1, nil }),
	"ctime()":      timed(func(t time.Time, _ []any) (any, error) { return t.Format("Mon Jan _2 15:04:05 2006"), nil }),
	"isocalendar()": timed(func(t time.Time, _ []any) (any, error) {
		y, w := t.ISOWeek()
		return value.NamedTuple("datetime.IsoCalendarDate", "year week weekday", int64(y), int64(w), int64(t.Weekday()+6)%7+1), nil
	}),
	"timetuple()": timed(func(t time.Time, _ []any) (any, error) { return timeTuple(t, -1), nil }),
	"toordinal()": timed(func(t time.Time, _ []any) (any, error) {
		return (value.WithZone(t, time.UTC).Unix()-time.Time{}.Unix())/86400 + 1, nil
	}),
	"fromordinal(ordinal, /)": func(_ *Context, r any, a []any) (any, error) {
		days, err := wantInt(a[0])
		return checkedTime(r, time.Date(1, 1, days, 0, 0, 0, 0, value.Naive), err)
	},
	"fromisocalendar(year, week, day)": fromISOCalendar,
	"fromtimestamp(timestamp, tz=None)": func(_ *Context, r any, a []any) (any, error) {
		t, err := fromTimestamp(a[0])
		if a[1] == nil || err != nil {
			return checkedTime(r, value.WithZone(t.Local(), value.Naive), err)
		}
		zone, err := wantZone(a[1])
		return checkedTime(r, t.In(zone), err)
	},
	"today()": func(c *Context, r any, _ []any) (any, error) {
		t, err := c.now(false)
		return value.TimeLike(r, t), err
	},
}

// clockFuncs are methods of times and datetimes.
var clockFuncs = methodFuncs{
	"tzname()": timed(func(t time.Time, _ []any) (any, error) { return ofZone(t, value.ZoneOf(t).String()), nil }),
	"dst()":    timed(func(time.Time, []any) (any, error) { return nil, nil }),
	"utcoffset()": timed(func(t time.Time, _ []any) (any, error) {
		return ofZone(t, value.Delta(value.ZoneOf(t).Offset)*value.Second), nil
	}),
}

var dateMethods = methodsFrom(commonFuncs, calendarFuncs, methodFuncs{
	"isoformat()": func(_ *Context, r any, _ []any) (any, error) { return value.Str(r), nil },
})

var clockMethods = methodsFrom(commonFuncs, clockFuncs, methodFuncs{
	"isoformat(timespec='auto')": timed(func(t time.Time, a []any) (any, error) {
		text, err := isoFormat(t, "", a[0])
		return strings.TrimPrefix(text, t.Format(time.DateOnly)), err
	}),
})

var timeMethods = methodsFrom(commonFuncs, calendarFuncs, clockFuncs, methodFuncs{
	"isoformat(sep='T', timespec='auto')": timed(func(t time.Time, a []any) (any, error) {
		sep, _ := value.Text(a[0])
		if utf8.RuneCountInString(sep) != 1 {
			return nil, value.TypeErrorf("isoformat() argument 1 must be a unicode character, not %s", typeName(a[0]))
		}
		return isoFormat(t, sep, a[1])
	}),
	"timestamp()":         timed(func(t time.Time, _ []any) (any, error) { return float64(instant(t).UnixMicro()) / 1e6, nil }),
	"date()":              timed(func(t time.Time, _ []any) (any, error) { return value.TimeLike(value.Date{}, t), nil }),
	"time()":              timed(func(t time.Time, _ []any) (any, error) { return value.TimeOf(value.WithZone(t, value.Naive)), nil }),
	"timetz()":            timed(func(t time.Time, _ []any) (any, error) { return value.TimeOf(t), nil }),
	"utctimetuple()":      timed(func(t time.Time, _ []any) (any, error) { return timeTuple(t.UTC(), 0), nil }),
	"astimezone(tz=None)": timed(func(t time.Time, a []any) (any, error) { return asTimezone(t, a[0]) }),
	"utcfromtimestamp(timestamp, /)": func(_ *Context, r any, a []any) (any, error) {
		t, err := fromTimestamp(a[0])
		return checkedTime(r, t.In(value.Naive), err)
	},
	"utcnow()": func(c *Context, _ any, _ []any) (any, error) { return c.now(true) },
	"now(tz=None)": func(c *Context, _ any, a []any) (any, error) {
		t, err := c.now(a[0] != nil)
		if err != nil || a[0] == nil {
			return t, err
		}
		return asTimezone(t.UTC(), a[0])
	},
	"strptime(text, format, /)": func(c *Context, _ any, a []any) (any, error) {
		return c.CallFilter("ansible.builtin.to_datetime", Args{Pos: a})
	},
	"combine(date, time)": func(_ *Context, _ any, a []any) (any, error) {
		day, isDay := value.AsTime(a[0])
		t, isTime := a[1].(value.TimeOfDay)
		if !isDay || !isTime {
			return nil, value.TypeErrorf("combine() takes a date and a time, not %s and %s", typeName(a[0]), typeName(a[1]))
		}
		return t.Time().AddDate(day.Year()-1900, int(day.Month())-1, day.Day()-1), nil
	},
})

var deltaMethods = methods(methodFuncs{
	"total_seconds()": func(_ *Context, r any, _ []any) (any, error) { return value.Div(r, value.Second) },
})

var zoneMethods = methods(methodFuncs{
	"tzname(dt, /)": func(_ *Context, r any, _ []any) (any, error) { return value.Str(r), nil },
	"dst(dt, /)":    func(*Context, any, []any) (any, error) { return nil, nil },
	"utcoffset(dt, /)": func(_ *Context, r any, _ []any) (any, error) {
		return value.Delta(r.(value.Zone).Offset) * value.Second, nil
	},
})
