package hostenv

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"volant/internal/fileid"
)

const (
	localtime = "/etc/localtime"
	zoneinfo  = "/usr/share/zoneinfo"
	maxZones  = 64
)

// zones caches time zones while their files are unchanged.
var zones struct {
	sync.Mutex // guards known
	known      map[string]zone
}

type zone struct {
	state fileid.ID
	loc   *time.Location
}

// Zone is the time zone of a process whose variable TZ is tz, if set. It follows the C
// library: tzset(3).
func Zone(tz string, set bool) *time.Location {
	file := localtime
	if set {
		tz = strings.TrimPrefix(tz, ":")
		file = tz
		if !filepath.IsAbs(tz) {
			file = filepath.Join(zoneinfo, tz)
		}
		if tz == "" {
			return time.UTC
		}
	}
	s := fileid.Stat(file).Key()
	key := file
	if set {
		key = "TZ=" + tz
	}
	zones.Lock()
	defer zones.Unlock()
	if z, ok := zones.known[key]; ok && z.state == s {
		return z.loc
	}
	z := zone{state: s, loc: time.UTC}
	if data, err := os.ReadFile(file); err == nil && s != (fileid.ID{}) {
		if loc, err := time.LoadLocationFromTZData(zoneName(file), data); err == nil {
			z.loc = loc
		}
	} else if set {
		z.loc = ruleZone(tz)
	}
	if zones.known == nil || len(zones.known) >= maxZones {
		zones.known = map[string]zone{}
	}
	zones.known[key] = z
	return z.loc
}

// zoneName returns the name of the zone in a file, which may be a link.
func zoneName(file string) string {
	if link, err := os.Readlink(file); err == nil {
		file = link
	}
	_, name, _ := strings.Cut(file, "zoneinfo/")
	return name
}

// ruleZone returns the zone for a rule such as CET-1CEST,M3.5.0,M10.5.0/3. Text that is not a rule is the
// name of a zone without an offset.
func ruleZone(rule string) *time.Location {
	data := ruleData(rule)
	loc, err := time.LoadLocationFromTZData("", data)
	if err == nil {
		// The time package ignores a rule that it cannot read.
		if name, _ := time.Unix(0, 0).In(loc).Zone(); name != unread {
			return loc
		}
	}
	name := rule
	if i := strings.IndexFunc(rule, func(r rune) bool { return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') }); i >= 0 {
		name = rule[:i]
	}
	return time.FixedZone(name, 0)
}

// unread names the zone that applies if the time package ignores the rule.
const unread = "?"

// ruleData is a time zone file (RFC 8536) that holds nothing but the rule.
func ruleData(rule string) []byte {
	block := func(b []byte) []byte {
		b = append(b, "TZif2"...)
		b = append(b, make([]byte, 15)...)
		for _, n := range []uint32{0, 0, 0, 0, 1, uint32(len(unread)) + 1} { // one type of time, and its name
			b = binary.BigEndian.AppendUint32(b, n)
		}
		b = append(b, 0, 0, 0, 0, 0, 0)
		return append(append(b, unread...), 0)
	}
	b := block(block(nil))
	return append(append(append(b, '\n'), rule...), '\n')
}

// ZoneNames are the names of a zone's standard and summer time in the year of t,
// as Python's time.tzname has them. They are the same where the clocks do not
// change.
func ZoneNames(t time.Time) (standard, summer string) {
	const year = (365*24 + 6) * 3600
	start := t.Unix() / year * year
	january, east := time.Unix(start, 0).In(t.Location()).Zone()
	july, eastThen := time.Unix(start+year/2, 0).In(t.Location()).Zone()
	if east > eastThen { // in the southern hemisphere
		return july, january
	}
	return january, july
}
