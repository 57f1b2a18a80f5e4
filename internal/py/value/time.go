package value

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"volant/internal/lazyregexp"
)

// Naive is the zone of a datetime without one, as most of Python's are: a
// time.Time in Naive prints and compares without an offset.
var Naive = time.FixedZone("naive", 0)

// IsNaive reports whether t is a datetime without a zone.
func IsNaive(t time.Time) bool { return t.Location() == Naive }

// Date is a Python date.
type Date struct {
	Year  int
	Month time.Month
	Day   int
}

// NewDate returns a Date; the caller has checked its ranges.
func NewDate(year, month, day int) Date { return Date{year, time.Month(month), day} }

// String is the date as YYYY-MM-DD, which is Python's str and isoformat.
func (d Date) String() string { return d.Time().Format(time.DateOnly) }

// Time is the naive midnight that begins the date.
func (d Date) Time() time.Time { return time.Date(d.Year, d.Month, d.Day, 0, 0, 0, 0, Naive) }

// ISODate is the naive midnight that begins a day of an ISO 8601 week. Monday is day 1.
func ISODate(year, week, day int) time.Time {
	jan4 := time.Date(year, 1, 4, 0, 0, 0, 0, Naive)
	return jan4.AddDate(0, 0, (week-1)*7+day-1-(int(jan4.Weekday())+6)%7)
}

// TimeOfDay is a Python time.
type TimeOfDay struct {
	Hour, Minute, Second, Microsecond int
	Zone                              *time.Location // nil without a zone
}

// TimeOf is the time of day of t, with its zone.
func TimeOf(t time.Time) TimeOfDay {
	out := TimeOfDay{Hour: t.Hour(), Minute: t.Minute(), Second: t.Second(), Microsecond: t.Nanosecond() / 1000}
	if !IsNaive(t) {
		out.Zone = ZoneOf(t).Location()
	}
	return out
}

// Time is t on the first day of 1900, where Python's strftime puts it.
func (t TimeOfDay) Time() time.Time {
	return time.Date(1900, 1, 1, t.Hour, t.Minute, t.Second, t.Microsecond*1000, cmp.Or(t.Zone, Naive))
}

// String is Python's isoformat.
func (t TimeOfDay) String() string { return FormatTime(t.Time(), "")[len(time.DateOnly):] }

// AsTime returns a datetime, date or time as a time.Time.
func AsTime(v any) (t time.Time, ok bool) {
	switch v := v.(type) {
	case Date:
		return v.Time(), true
	case TimeOfDay:
		return v.Time(), true
	}
	t, ok = v.(time.Time)
	return t, ok
}

// TimeLike returns t in the type of like, which is a datetime, date or time.
func TimeLike(like any, t time.Time) any {
	switch like.(type) {
	case Date:
		return NewDate(t.Year(), int(t.Month()), t.Day())
	case TimeOfDay:
		return TimeOf(t)
	}
	return t
}

// WithZone is t with the same fields in another zone, to the microsecond.
func WithZone(t time.Time, zone *time.Location) time.Time {
	return time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), t.Nanosecond()/1000*1000, zone)
}

// Zone is a Python timezone: a fixed offset from UTC.
type Zone struct {
	Offset int    // in seconds
	Name   string // may be empty
	Repr   string // of a library's own kind of zone, such as "tzlocal()"; otherwise empty
}

// reprSeparator comes between Name and Repr in the name of a time.Location, which has no other
// place for Repr.
const reprSeparator = "\x00"

// ZoneOf returns the zone of a datetime that has one.
func ZoneOf(t time.Time) Zone {
	name, offset := t.Zone()
	if name == "UTC" && offset == 0 {
		return Zone{}
	}
	name, repr, _ := strings.Cut(name, reprSeparator)
	return Zone{Offset: offset, Name: name, Repr: repr}
}

// Location is the zone for a time.Time.
func (z Zone) Location() *time.Location {
	if z == (Zone{}) {
		return time.UTC
	}
	if z.Repr != "" {
		return time.FixedZone(z.Name+reprSeparator+z.Repr, z.Offset)
	}
	return time.FixedZone(z.Name, z.Offset)
}

// String is Python's tzname.
func (z Zone) String() string {
	if z.Offset == 0 {
		return cmp.Or(z.Name, "UTC")
	}
	return cmp.Or(z.Name, "UTC"+z.offsetText())
}

func (z Zone) offsetText() string {
	sign, n := '+', z.Offset
	if n < 0 {
		sign, n = '-', -n
	}
	return fmt.Sprintf("%c%02d:%02d", sign, n/3600, n/60%60) + strings.TrimSuffix(fmt.Sprintf(":%02d", n%60), ":00")
}

// FormatTime is Python's isoformat of a datetime with the given separator
// between date and time: a fraction only when there is one, an offset only
// when it has a zone.
func FormatTime(t time.Time, sep string) string {
	if t.Nanosecond()/1000 != 0 {
		return FormatTimeAs(t, sep, "15:04:05.000000")
	}
	return FormatTimeAs(t, sep, time.TimeOnly)
}

// FormatTimeAs is FormatTime with a layout for the time of day.
func FormatTimeAs(t time.Time, sep, layout string) string {
	text := t.Format(time.DateOnly) + sep + t.Format(layout)
	if IsNaive(t) {
		return text
	}
	return text + ZoneOf(t).offsetText()
}

var isoTime = lazyregexp.New(`^(\d{4})-?(\d\d)-?(\d\d)(?:.(\d\d)(?::?(\d\d)(?::?(\d\d)([.,]\d+)?)?)?(Z|[+-]\d\d(?::?\d\d){0,2})?)?$`)

// ParseTime is Python's fromisoformat for the type of like, without week dates.
func ParseTime(like any, text string) (any, error) {
	full := text
	if _, ok := like.(TimeOfDay); ok {
		full = "1900-01-01T" + text
	}
	m := isoTime.FindStringSubmatch(full)
	if _, isDate := like.(Date); m != nil && (!isDate || m[4] == "") {
		digits := (strings.Join(m[1:7], "") + "000000")[:14]
		if t, err := time.Parse("20060102150405", digits+m[7]); err == nil && t.Year() > 0 {
			return TimeLike(like, WithZone(t, ParseZone(m[8]))), nil
		}
	}
	return nil, ValueErrorf("Invalid isoformat string: %s", Repr(text))
}

// ParseZone reads a valid offset such as Z, -05 or +05:30. An empty one is Naive.
func ParseZone(text string) *time.Location {
	if text == "" {
		return Naive
	}
	digits, _ := strconv.Atoi((strings.ReplaceAll(text[1:], ":", "") + "000000")[:6])
	offset := digits/10000*3600 + digits/100%100*60 + digits%100
	if text[0] == '-' {
		offset = -offset
	}
	return Zone{Offset: offset}.Location()
}

// Dates and times in ansible-core's serialization profiles are mappings with one of these types.
var serialTimes = map[string]any{
	"AnsibleSerializableDate": Date{}, "AnsibleSerializableTime": TimeOfDay{}, "AnsibleSerializableDateTime": time.Time{},
}

// WrapTime returns the mapping that ansible-core serializes a date or time as. Other values stay as they are.
func WrapTime(v any) (out any, ok bool) {
	switch t := v.(type) {
	case Date:
		return DictOf("iso8601", t.String(), "__ansible_type", "AnsibleSerializableDate"), true
	case TimeOfDay:
		return DictOf("iso8601", t.String(), "fold", int64(0), "__ansible_type", "AnsibleSerializableTime"), true
	case time.Time:
		return DictOf("iso8601", FormatTime(t, "T"), "fold", int64(0), "__ansible_type", "AnsibleSerializableDateTime"), true
	}
	return v, false
}

// UnwrapTime reverses WrapTime.
func UnwrapTime(v any) (out any, ok bool) {
	d, _ := v.(*Dict)
	kind, _ := d.Str("__ansible_type")
	if like, ok := serialTimes[kind]; ok {
		text, _ := d.Str("iso8601")
		if t, err := ParseTime(like, text); err == nil {
			return t, true
		}
	}
	return v, false
}
