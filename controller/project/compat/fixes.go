package compat

import (
	"strconv"
	"strings"
)

// Fix is a difference that ansible-core made in patch releases. It maps the minor version of each
// series that received it to the first patch release with it. Series after the last one listed have it.
type Fix map[int]int

// GitArgumentLists is the fix for CVE-2026-84503: git passes its commands as lists, which changes
// `cmd` and some messages of its failures.
var GitArgumentLists = Fix{19: 15, 21: 6, 22: 0}

// YumRemoved means that there is no yum module, and the fact pkg_mgr is never "yum".
var YumRemoved = Fix{17: 0}

// LogicalSectors means that the fact `sectors` of a device is a number of logical sectors, and not
// the text of its size file, and that `support_discard` is 0 for a device that cannot discard.
var LogicalSectors = Fix{18: 0}

// In reports whether a release such as "2.19.15" has the fix.
func (f Fix) In(release string) bool {
	n := minor(release)
	if first, ok := f[n]; ok {
		_, rest, _ := strings.Cut(strings.TrimPrefix(release, "2."), ".")
		digits := len(rest) - len(strings.TrimLeft(rest, "0123456789"))
		patch, _ := strconv.Atoi(rest[:digits]) // 0 if there is none
		return patch >= first
	}
	for series := range f {
		if series > n {
			return false
		}
	}
	return true
}

// TooOld reports whether a version precedes every series that native modules reproduce.
func TooOld(version string) bool { return minor(version) < standard }

// TooNew reports whether a version follows every supported series.
func TooNew(version string) bool { return Of(version).Newer(version) }
