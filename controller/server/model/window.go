package model

import (
	"fmt"
	"slices"
	"strings"
	"time"
	_ "time/tzdata" // for servers without zone files
)

// Window is a part of the week in which hosts may be changed, such as
// "sat,sun 01:00-05:00 Europe/Berlin". One that ends before it begins ends the next day.
type Window struct {
	Days     [7]bool // the days on which it begins, from Sunday
	From, To int     // minutes of the day
	Zone     *time.Location
}

var weekdays = []string{"sun", "mon", "tue", "wed", "thu", "fri", "sat"}

// UnmarshalText implements encoding.TextUnmarshaler.
func (w *Window) UnmarshalText(text []byte) error {
	wrong := func(why string) error {
		return fmt.Errorf("%q is not a maintenance window, such as \"sat,sun 01:00-05:00 Europe/Berlin\": %s", text, why)
	}
	parts := strings.Fields(string(text))
	if len(parts) == 2 { // every day
		parts = append([]string{"sun-sat"}, parts...)
	}
	if len(parts) != 3 {
		return wrong("expected days, hours and a time zone")
	}
	for part := range strings.SplitSeq(strings.ToLower(parts[0]), ",") {
		first, last, several := strings.Cut(part, "-")
		from, to := weekday(first), weekday(last)
		if !several {
			to = from
		}
		if from < 0 || to < 0 {
			return wrong("days must be mon, tue, wed, thu, fri, sat or sun")
		}
		for d := from; ; d = (d + 1) % 7 {
			w.Days[d] = true
			if d == to {
				break
			}
		}
	}
	from, to, ok := strings.Cut(parts[1], "-")
	var err error
	if w.From, err = minute(from); err != nil || !ok {
		return wrong("hours must have the form 01:00-05:00")
	}
	if w.To, err = minute(to); err != nil || w.From == w.To {
		return wrong("hours must have the form 01:00-05:00")
	}
	if w.Zone, err = time.LoadLocation(parts[2]); err != nil || parts[2] == "Local" {
		return wrong("unknown time zone")
	}
	return nil
}

func weekday(name string) int {
	return slices.Index(weekdays, name)
}

// minute parses a time of day. 24:00 is the end of the day.
func minute(text string) (int, error) {
	if text == "24:00" {
		return 24 * 60, nil
	}
	t, err := time.Parse("15:04", text)
	return t.Hour()*60 + t.Minute(), err
}

// Open reports whether the window is open at a time. It uses wall-clock time, so it may be an hour longer or
// shorter on a day on which clocks change.
func (w *Window) Open(at time.Time) bool {
	at = at.In(w.Zone)
	now := at.Hour()*60 + at.Minute()
	if w.From < w.To {
		return w.Days[at.Weekday()] && now >= w.From && now < w.To
	}
	return w.Days[at.Weekday()] && now >= w.From || w.Days[(at.Weekday()+6)%7] && now < w.To
}

// String formats the window as it is parsed.
func (w Window) String() string {
	var days []string
	for i := range 7 {
		if day := (i + 1) % 7; w.Days[day] { // weeks begin on Monday
			days = append(days, weekdays[day])
		}
	}
	return fmt.Sprintf("%s %02d:%02d-%02d:%02d %s", strings.Join(days, ","), w.From/60, w.From%60, w.To/60, w.To%60, w.Zone)
}

// MarshalText implements encoding.TextMarshaler.
func (w Window) MarshalText() ([]byte, error) { return []byte(w.String()), nil }
