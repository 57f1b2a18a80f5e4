package unchanged

import (
	"context"
	"os"
	"strings"

	"volant/hostagent/modules/native"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

type timezoneArgs struct {
	Clock *string `arg:"hwclock,choices=local|UTC,alias=rtc"`
	Name  *string `arg:"name"`
}

const (
	zoneDir  = "/usr/share/zoneinfo/"
	zoneFile = "/etc/timezone"
)

var (
	zoneStatus  = lazyregexp.New(`(?m)^ *Time zone: (\S+)`)
	clockStatus = lazyregexp.New(`(?m)^ *RTC in local TZ: (yes|no)$`)
)

// timezone confirms the time zone and the mode of the hardware clock.
func timezone(ctx context.Context, c *native.Call, a *timezoneArgs) (native.Result, error) {
	if a.Name == nil && a.Clock == nil {
		return nil, native.HandBack("an option is missing")
	}
	if a.Name != nil && !native.IsFile(zoneDir+*a.Name) {
		return nil, native.HandBack("the time zone is unknown")
	}
	if a.Name != nil && native.Exists(zoneFile) { // with systemd, only some versions look at it
		text, err := readASCII(c, zoneFile)
		if err != nil {
			return nil, err
		}
		if strings.TrimSuffix(text, "\n") != *a.Name {
			return nil, errChange
		}
	}
	zone, clock, err := timeSettings(ctx, c)
	if err != nil {
		return nil, err
	}
	if (a.Name != nil && *a.Name != zone) || (a.Clock != nil && *a.Clock != clock) {
		return nil, errChange
	}

	state := value.NewDict(2)
	if a.Clock != nil {
		state.Set("hwclock", clock)
	}
	if a.Name != nil {
		state.Set("name", zone)
	}
	return value.DictOf("changed", false, "diff", value.DictOf("before", state, "after", state.Clone())), nil
}

// timeSettings returns the zone and the clock's mode; one that is unknown is empty. The files
// cannot replace timedatectl: its service keeps the zone that it has read, and may fail to start.
func timeSettings(ctx context.Context, c *native.Call) (zone, clock string, err error) {
	if _, ok := c.BinPath("timedatectl"); !ok {
		return debianZone(c), "", nil
	}
	bin, err := systemProgram(c, "timedatectl")
	if err != nil {
		return "", "", err
	}
	ran, err := query(ctx, c, []string{bin, "status"})
	if err != nil {
		return "", "", err
	}
	if ran.RC != 0 {
		return debianZone(c), "", nil
	}

	if m := zoneStatus.FindStringSubmatch(string(ran.Stdout)); m != nil {
		zone = m[1]
	}
	if m := clockStatus.FindStringSubmatch(string(ran.Stdout)); m != nil {
		clock = map[string]string{"yes": "local", "no": "UTC"}[m[1]]
	}
	return zone, clock, nil
}

// debianZone returns the zone of a Debian host on which systemd does not run, or "".
func debianZone(c *native.Call) string {
	for _, required := range []string{"dpkg-reconfigure", "hwclock", "cp", "ln"} {
		if _, ok := c.BinPath(required); !ok {
			return ""
		}
	}
	target, _ := os.Readlink("/etc/localtime") // empty if it is not a link
	zone, ok := strings.CutPrefix(target, zoneDir)
	if !ok || !native.Exists(zoneFile) {
		return ""
	}
	return zone
}
