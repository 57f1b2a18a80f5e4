package template

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/controller/project/compat"
	"volant/controller/project/lang/jinja"
	"volant/internal/locale"
	"volant/internal/py/pyregexp"
	"volant/internal/py/value"
)

var timeFilters = map[string]*jinja.Plugin{
	"strftime":    def("strftime(string_format, second=None, utc=False)", strftimeFilter),
	"to_datetime": def("to_datetime(string, format='%Y-%m-%d %H:%M:%S')", toDatetime),
}

func strftimeFilter(c *jinja.Context, a []any) (any, error) {
	t := time.Now()
	if s := of(c); s != nil {
		s.state.volatile++
		t = s.e.opt.Now()
	}
	if a[1] == nil {
		unrepeatable(c)
	}
	if a[1] != nil {
		var f float64
		var err error
		if s, isText := value.Text(a[1]); isText {
			f, err = strconv.ParseFloat(strings.TrimSpace(s), 64)
		} else {
			f, err = real(a[1])
		}
		if err != nil || math.IsNaN(f) {
			return nil, failWhile("Invalid value for epoch value (%s)", value.Str(a[1]))
		}
		if math.Abs(f) > 1<<55 {
			return nil, value.Raise("OverflowError", "timestamp out of range for platform time_t")
		}
		t = time.Unix(int64(math.Floor(f)), 0)
		if has(c, compat.StrftimeUsesDatetime) {
			t = t.Add(time.Duration(math.RoundToEven((f-math.Floor(f))*1e6)) * time.Microsecond)
		}
	}
	layout, ok := value.Text(a[0])
	if !ok {
		return nil, value.TypeErrorf("strftime() argument 1 must be str, not %s", argName(a[0]))
	}
	if has(c, compat.StrftimeUsesDatetime) {
		return datetimeStrftime(layout, t, truth(c, a[2]))
	}
	if truth(c, a[2]) {
		return value.Strftime(layout, t.UTC(), "GMT"), nil
	}
	t = t.Local()
	zone, _ := t.Zone()
	return value.Strftime(layout, t, zone), nil
}

// datetimeStrftime formats t as Python's datetime does: in UTC, or in local time without a zone.
func datetimeStrftime(layout string, t time.Time, utc bool) (any, error) {
	offset := "+00:00"
	t = t.UTC()
	if !utc {
		t, offset = value.WithZone(t.Local(), value.Naive), ""
	}
	if t.Year() < 1 || t.Year() > 9999 {
		return nil, value.ValueErrorf("year %d is out of range", t.Year())
	}
	return value.DatetimeStrftime(strings.NewReplacer("%%", "%%", "%:z", offset).Replace(layout), t), nil
}

// argName is what Python's C code calls the type of an argument.
func argName(v any) string {
	if v == nil {
		return "None"
	}
	return lazyName(v)
}

// parsers are the patterns of strptime's directives that are the same in all locales.
var parsers = map[byte]string{
	'd': `3[0-1]|[1-2]\d|0[1-9]|[1-9]| [1-9]`,
	'f': `[0-9]{1,6}`,
	'H': `2[0-3]|[0-1]\d|\d`,
	'I': `1[0-2]|0[1-9]|[1-9]`,
	'G': `\d\d\d\d`,
	'j': `36[0-6]|3[0-5]\d|[1-2]\d\d|0[1-9]\d|00[1-9]|[1-9]\d|0[1-9]|[1-9]`,
	'm': `1[0-2]|0[1-9]|[1-9]`,
	'M': `[0-5]\d|\d`,
	'S': `6[0-1]|[0-5]\d|\d`,
	'U': `5[0-3]|[0-4]\d|\d`,
	'W': `5[0-3]|[0-4]\d|\d`,
	'w': `[0-6]`,
	'u': `[1-7]`,
	'V': `5[0-3]|0[1-9]|[1-4]\d|\d`,
	'y': `\d\d`,
	'Y': `\d\d\d\d`,
	'z': `[+-]\d\d:?[0-5]\d(?::?[0-5]\d(?:\.\d{1,6})?)?|(?-i:Z)`,
	'Z': `utc|gmt`,
	'%': `%`,
}

func toDatetime(_ *jinja.Context, a []any) (any, error) {
	in, ok := value.Text(a[0])
	if !ok {
		return nil, value.TypeErrorf("strptime() argument 1 must be str, not %s", argName(a[0]))
	}
	layout, ok := value.Text(a[1])
	if !ok {
		return nil, value.TypeErrorf("strptime() argument 2 must be str, not %s", argName(a[1]))
	}
	return strptime(in, layout)
}

// localeNames returns the names that strptime's directives match, with the days from Monday.
func localeNames() map[byte][]string {
	l := locale.CurrentTime()
	fromMonday := func(days []string) []string { return slices.Concat(days[1:], days[:1]) }
	return map[byte][]string{'A': fromMonday(l.Days), 'a': fromMonday(l.ShortDays), 'B': l.Months, 'b': l.ShortMonths, 'p': l.Halves}
}

// parserOf returns the pattern of a directive of strptime.
func parserOf(directive byte) (string, bool) {
	if pattern, ok := parsers[directive]; ok {
		return pattern, true
	}
	names := slices.Clone(localeNames()[directive])
	// The longest name comes first, or one that begins another would match in its place.
	slices.SortStableFunc(names, func(a, b string) int { return len(b) - len(a) })
	for i, name := range names {
		names[i] = regexp.QuoteMeta(name)
	}
	return strings.Join(names, "|"), names != nil
}

// expandLocaleFormats replaces %c, %x and %X by the locale's formats, in directives that strptime
// has.
func expandLocaleFormats(layout string) string {
	if !strings.Contains(layout, "%c") && !strings.Contains(layout, "%x") && !strings.Contains(layout, "%X") {
		return layout
	}
	formats := locale.CurrentTime().Formats
	whole := strings.NewReplacer("%r", formats['r'], "%x", formats['x'], "%X", formats['X'])
	parts := strings.NewReplacer("%T", "%H:%M:%S", "%R", "%H:%M", "%D", "%m/%d/%y", "%F", "%Y-%m-%d",
		"%e", "%d", "%k", "%H", "%l", "%I", "%P", "%p", "%h", "%b", "%-e", "%d", "%-", "%", "%_", "%")
	format := func(directive byte) string { return parts.Replace(whole.Replace(formats[directive])) }
	return strings.NewReplacer("%%", "%%", "%c", format('c'), "%x", format('x'), "%X", format('X')).Replace(layout)
}

// strptime is Python's datetime.strptime.
func strptime(in, layout string) (any, error) {
	expanded := expandLocaleFormats(layout)
	var pat strings.Builder
	seen := map[byte]bool{}
	for i := 0; i < len(expanded); i++ {
		ch := expanded[i]
		switch {
		case ch == '%':
			i++
			if i >= len(expanded) {
				return nil, value.ValueErrorf("stray %%%% in format '%s'", layout)
			}
			p, ok := parserOf(expanded[i])
			if !ok {
				return nil, value.ValueErrorf("'%c' is a bad directive in format '%s'", expanded[i], layout)
			}
			if expanded[i] == '%' {
				pat.WriteString("%")
				continue
			}
			if seen[expanded[i]] {
				return nil, value.ValueErrorf("redefinition of group name '%c' as group %d; was group %d", expanded[i], len(seen)+1, 1)
			}
			seen[expanded[i]] = true
			pat.WriteString("(?P<" + string(expanded[i]) + ">" + p + ")")
		case ch == ' ' || ch >= '\t' && ch <= '\r':
			pat.WriteString(`\s+`)
			for i+1 < len(expanded) && strings.IndexByte(" \t\n\r\v\f", expanded[i+1]) >= 0 {
				i++
			}
		case strings.IndexByte(`\.^$*+?(){}[]|`, ch) >= 0:
			pat.WriteString(`\` + string(ch))
		default:
			pat.WriteByte(ch)
		}
	}
	re, err := pyregexp.Compile(pat.String(), pyregexp.IgnoreCase)
	if err != nil {
		return nil, err
	}
	m, err := re.Match(in)
	if err != nil {
		return nil, err
	}
	if m == nil {
		return nil, value.ValueErrorf("time data %s does not match format %s", value.Repr(in), value.Repr(layout))
	}
	if _, end := m.Span(0); end != len(in) {
		return nil, value.ValueErrorf("unconverted data remains: %s", in[end:])
	}
	return assemble(re, m)
}

func assemble(re *pyregexp.Regexp, m *pyregexp.Match) (any, error) {
	get := func(d byte) (string, bool) {
		g, ok := re.GroupIndex(string(d))
		if !ok {
			return "", false
		}
		return m.Group(g)
	}
	num := func(d byte, dflt int) int {
		s, ok := get(d)
		if !ok {
			return dflt
		}
		n, _ := strconv.Atoi(strings.TrimSpace(s))
		return n
	}
	name := func(d byte) int {
		s, ok := get(d)
		if !ok {
			return -1
		}
		return slices.IndexFunc(localeNames()[d], func(n string) bool { return strings.EqualFold(n, s) })
	}
	year := num('Y', 1900)
	if _, ok := get('Y'); !ok {
		if y := num('y', -1); y >= 0 {
			year = y + 1900
			if y <= 68 {
				year = y + 2000
			}
		}
	}
	month, day := num('m', 1), num('d', 1)
	if i := name('B'); i >= 0 {
		month = i + 1
	}
	if i := name('b'); i >= 0 {
		month = i + 1
	}
	hour := num('H', 0)
	if _, ok := get('I'); ok {
		hour = num('I', 12) % 12
		if name('p') == 1 {
			hour += 12
		}
	}
	micro := 0
	if f, ok := get('f'); ok {
		micro, _ = strconv.Atoi((f + "000000")[:6])
	}
	sec := num('S', 0)
	if sec > 59 {
		return nil, value.ValueErrorf("second must be in 0..59")
	}
	if j := num('j', 0); j > 0 {
		if _, ok := get('m'); !ok {
			d := time.Date(year, 1, j, 0, 0, 0, 0, time.UTC)
			month, day = int(d.Month()), d.Day()
		}
	}
	weekday := max(name('A'), name('a'), num('u', 0)-1, (num('w', -7)+6)%7) // from Monday, or -1
	for shift, letter := range []byte("WU") {                               // weeks that begin on Monday, and on Sunday
		if week := num(letter, -1); week >= 0 && weekday >= 0 && num('j', 0) == 0 {
			first := (int(time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC).Weekday()) + 6 + shift) % 7
			days := (weekday+shift)%7 - first
			if week > 0 {
				days = (7-first)%7 + 7*(week-1) + (weekday+shift)%7
			}
			d := time.Date(year, 1, 1+days, 0, 0, 0, 0, time.UTC)
			year, month, day = d.Year(), int(d.Month()), d.Day()
		}
	}
	if isoYear := num('G', -1); isoYear >= 0 {
		d := value.ISODate(isoYear, num('V', 1), max(weekday, 0)+1)
		year, month, day = d.Year(), int(d.Month()), d.Day()
	}
	if year < 1 {
		return nil, value.ValueErrorf("year %d is out of range", year)
	}
	if day > time.Date(year, time.Month(month+1), 0, 0, 0, 0, 0, time.UTC).Day() {
		return nil, value.ValueErrorf("day is out of range for month")
	}
	offset, _ := get('z')
	t := time.Date(year, time.Month(month), day, hour, num('M', 0), sec, micro*1000, value.ParseZone(strings.ToUpper(offset)))
	if name, ok := get('Z'); ok && offset != "" {
		t = t.In(time.FixedZone(name, value.ZoneOf(t).Offset))
	}
	return t, nil
}
