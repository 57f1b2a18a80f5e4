package value

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"volant/internal/lazyregexp"
	"volant/internal/locale"
)

// DatetimeStrftime is the strftime method of a Python datetime.
func DatetimeStrftime(layout string, t time.Time) string {
	zone := ""
	if !IsNaive(t) {
		zone = ZoneOf(t).String()
	}
	micros := fmt.Sprintf("%06d", t.Nanosecond()/1000)
	epoch := strconv.FormatInt(WithZone(t, time.Local).Unix(), 10) // the C library reads the fields as local time
	// Python fills in %Z itself, so the C library has no zone for a %Z inside the locale's formats.
	formats := func(c byte) string { return strings.ReplaceAll(locale.CurrentTime().Formats[c], "%Z", "") }
	if strings.Contains(layout, "%c") || strings.Contains(layout, "%X") || strings.Contains(layout, "%r") {
		layout = strings.NewReplacer("%%", "%%", "%c", formats('c'), "%X", formats('X'), "%r", formats('r')).Replace(layout)
	}
	return Strftime(strings.NewReplacer("%%", "%%", "%f", micros, "%s", epoch).Replace(layout), t, zone)
}

// conversion matches a directive with its flag and width.
var conversion = lazyregexp.New(`%([-_0^#]?)(\d{0,3})[EO]?(.)`)

// Strftime is C's strftime in the locale of the process; zone is what %Z gives.
func Strftime(layout string, t time.Time, zone string) string {
	return conversion.ReplaceAllStringFunc(layout, func(written string) string {
		m := conversion.FindStringSubmatch(written)
		s, ok := directive(m[3][0], t, zone)
		if !ok {
			return written
		}
		width, _ := strconv.Atoi(m[2])
		pad := " "
		if n, err := strconv.ParseUint(strings.TrimSpace(s), 10, 64); err == nil {
			if m[1] == "0" || m[1] != "_" && m[1] != "-" && !strings.Contains("ekl", m[3]) {
				pad = "0"
			}
			if m[1] != "-" {
				width = max(width, len(s))
			}
			s = strconv.FormatUint(n, 10)
		}
		if m[1] == "^" || m[1] == "#" {
			s = strings.ToUpper(s)
		}
		return strings.Repeat(pad, max(0, width-utf8.RuneCountInString(s))) + s
	})
}

func directive(c byte, t time.Time, zone string) (string, bool) {
	two := func(n int) string { return fmt.Sprintf("%02d", n) }
	hour12 := (t.Hour()+11)%12 + 1
	isoYear, isoWeek := t.ISOWeek()
	wday, yday := int(t.Weekday()), t.YearDay()-1
	switch c {
	case 'a':
		return locale.CurrentTime().ShortDays[wday], true
	case 'A':
		return locale.CurrentTime().Days[wday], true
	case 'b', 'h':
		return locale.CurrentTime().ShortMonths[t.Month()-1], true
	case 'B':
		return locale.CurrentTime().Months[t.Month()-1], true
	case 'c', 'x', 'X', 'r':
		return Strftime(locale.CurrentTime().Formats[c], t, zone), true
	case 'C':
		return two(t.Year() / 100), true
	case 'd':
		return two(t.Day()), true
	case 'D':
		return t.Format("01/02/06"), true
	case 'e':
		return fmt.Sprintf("%2d", t.Day()), true
	case 'F':
		return t.Format("2006-01-02"), true
	case 'g':
		return two(isoYear % 100), true
	case 'G':
		return strconv.Itoa(isoYear), true
	case 'H':
		return two(t.Hour()), true
	case 'I':
		return two(hour12), true
	case 'j':
		return fmt.Sprintf("%03d", t.YearDay()), true
	case 'k':
		return fmt.Sprintf("%2d", t.Hour()), true
	case 'l':
		return fmt.Sprintf("%2d", hour12), true
	case 'm':
		return two(int(t.Month())), true
	case 'M':
		return two(t.Minute()), true
	case 'n':
		return "\n", true
	case 'p':
		return locale.CurrentTime().Halves[t.Hour()/12], true
	case 'P':
		return strings.ToLower(locale.CurrentTime().Halves[t.Hour()/12]), true
	case 'R':
		return t.Format("15:04"), true
	case 's':
		return strconv.FormatInt(t.Unix(), 10), true
	case 'S':
		return two(t.Second()), true
	case 't':
		return "\t", true
	case 'T':
		return t.Format("15:04:05"), true
	case 'u':
		return strconv.Itoa((wday+6)%7 + 1), true
	case 'U':
		return two((yday + 7 - wday) / 7), true
	case 'V':
		return two(isoWeek), true
	case 'w':
		return strconv.Itoa(wday), true
	case 'W':
		return two((yday + 7 - (wday+6)%7) / 7), true
	case 'y':
		return two(t.Year() % 100), true
	case 'Y':
		return strconv.Itoa(t.Year()), true
	case 'z':
		if zone == "" {
			return "", true
		}
		return t.Format("-0700"), true
	case 'Z':
		return zone, true
	case '%':
		return "%", true
	}
	return "", false
}
