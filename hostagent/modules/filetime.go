package modules

import (
	"strconv"
	"strings"
	"syscall"
	"time"

	"volant/hostagent/modules/native"
	"volant/hostagent/undo/resource"
	"volant/internal/py/value"
)

// stamp is a requested time: preserve, now, or a given one.
type stamp struct {
	keep, now bool
	at        float64
}

// readTimes reads both times of the arguments. Without them, an existing file preserves its
// times and touch sets them to now.
func (f *fileRun) readTimes(state string) error {
	var err error
	if f.mtime, err = f.stamp(f.a.MTime, f.a.MTimeFmt, state); err != nil {
		return err
	}
	f.atime, err = f.stamp(f.a.ATime, f.a.ATimeFmt, state)
	return err
}

func (f *fileRun) stamp(text *string, format, state string) (stamp, error) {
	switch {
	case text == nil && state == "touch":
		return stamp{now: true}, nil
	case text == nil || *text == "preserve":
		return stamp{keep: true}, nil
	case *text == "now":
		return stamp{now: true}, nil
	case state == "absent":
		return stamp{keep: true}, nil // never looked at
	}
	t, ok := strptime(*text, format, f.Zone())
	if !ok {
		return stamp{}, native.HandBack("time %q in the format %q", *text, format)
	}
	return stamp{at: float64(t.Unix())}, nil
}

// strptime reads a time in the zone in a format of plain numeric directives.
func strptime(text, format string, zone *time.Location) (time.Time, bool) {
	v := map[byte]int{'Y': 1900, 'm': 1, 'd': 1}
	for i := 0; i < len(format); i++ {
		if format[i] != '%' {
			if text == "" || text[0] != format[i] || strings.IndexByte(" \t\n", format[i]) >= 0 {
				return time.Time{}, false
			}
			text = text[1:]
			continue
		}
		if i++; i >= len(format) {
			return time.Time{}, false
		}
		width, ok := map[byte]int{'Y': 4, 'm': 2, 'd': 2, 'H': 2, 'M': 2, 'S': 2}[format[i]]
		if !ok || len(text) < width {
			return time.Time{}, false
		}
		n, err := strconv.ParseUint(text[:width], 10, 16)
		if err != nil {
			return time.Time{}, false
		}
		v[format[i]], text = int(n), text[width:]
	}
	if text != "" || v['m'] < 1 || v['m'] > 12 || v['d'] < 1 || v['H'] > 23 || v['M'] > 59 || v['S'] > 59 {
		return time.Time{}, false
	}
	t := time.Date(v['Y'], time.Month(v['m']), v['d'], v['H'], v['M'], v['S'], 0, zone)
	return t, t.Day() == v['d']
}

// setTimes is update_timestamp_for_file.
func (f *fileRun) setTimes(p string, diff *value.Dict) (bool, error) {
	m, a := f.mtime, f.atime
	if m.keep && a.keep {
		return false, nil
	}
	bad := func(err error) error {
		return native.Fail("Error while updating modification or access time: "+native.AsOSError(err, p, true).Error(), "path", p)
	}
	var st syscall.Stat_t
	if err := syscall.Stat(f.AbsPath(p), &st); err != nil {
		return false, bad(err)
	}
	have := native.FileTimes(f.AbsPath(p), &st)
	haveM, haveA := seconds(have.Mtime), seconds(have.Atime)
	now := float64(f.LocalNow().UnixNano()) / 1e9
	pick := func(s stamp, have float64) float64 {
		switch {
		case s.keep:
			return have
		case s.now:
			return now
		}
		return s.at
	}
	wantM, wantA := pick(m, haveM), pick(a, haveA)
	bothNow := m.now && a.now
	if !bothNow && wantM == haveM && wantA == haveA {
		return false, nil
	}
	if !f.Check {
		unchanged := !f.CannotHandBack()
		if err := f.Act(resource.Attributes(native.Realpath(f.AbsPath(p)))); err != nil {
			return false, err
		}
		var err error
		if bothNow {
			err = syscall.UtimesNano(f.AbsPath(p), []syscall.Timespec{{Nsec: native.UtimeNow}, {Nsec: native.UtimeNow}})
		} else {
			err = native.SetTimes(f.AbsPath(p), fromSeconds(wantA), fromSeconds(wantM))
		}
		if err != nil && unchanged { // Python's message names the file only since 3.13
			return false, native.HandBack("the times cannot be set")
		}
		if err != nil {
			return false, bad(err)
		}
	}
	if diff != nil {
		if wantM != haveM {
			native.Note(diff, "mtime", haveM, wantM)
		}
		if wantA != haveA {
			native.Note(diff, "atime", haveA, wantA)
		}
	}
	return true, nil
}

func fromSeconds(s float64) time.Time {
	sec := int64(s)
	return time.Unix(sec, int64((s-float64(sec))*1e9))
}
