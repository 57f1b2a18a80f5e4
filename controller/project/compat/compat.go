// Package compat selects the behavior of an ansible-core version. Each difference between versions
// is a named [Switch], and no other package compares versions.
//
// It imports nothing of Volant, so that actions and the agent's native modules can use it too.
package compat

import (
	"fmt"
	"strconv"
	"strings"
)

// releases has the newest known patch release of each supported series, oldest first.
var releases = [...]string{"2.16.20", "2.17.14", "2.18.19", "2.19.15", "2.20.10", "2.21.6", "2.22.0"}

// pythons has the versions of Python that each series supports on the controller, oldest first.
var pythons = [len(releases)]string{"3.10 3.11 3.12", "3.10 3.11 3.12", "3.11 3.12 3.13", "3.11 3.12 3.13", "3.12 3.13 3.14", "3.12 3.13 3.14", "3.13 3.14 3.15"}

// oldest is the minor version of releases[0].
const oldest = 16

// standard is the minor version of the default behavior. Older behaviors differ from it only in
// values and settings, and only an explicit setting selects them.
const standard = 19

// Auto is the value of core_behavior that follows the installed ansible-core.
const Auto = "auto"

// Behavior is the ansible-core version that Volant behaves like. The zero value is the default, 2.19.
type Behavior struct {
	offset  int    // of the minor version from standard
	release string // the installed release, if it belongs to that series
}

// All returns the supported behaviors, oldest first.
func All() []Behavior {
	all := make([]Behavior, len(releases))
	for i := range all {
		all[i].offset = oldest + i - standard
	}
	return all
}

// Newest returns the behavior of the newest supported series.
func Newest() Behavior { return Behavior{offset: oldest + len(releases) - 1 - standard} }

// Choices returns the values of core_behavior.
func Choices() []string {
	choices := []string{Auto}
	for _, b := range All() {
		choices = append(choices, b.String())
	}
	return choices
}

// Of returns the behavior that follows an installed version such as "2.21" or "2.22.0rc1": the
// closest one, but none older than the default. Text that is not a version gives the default.
func Of(version string) Behavior {
	if minor(version) < standard {
		return Behavior{}
	}
	return Named(version)
}

// Named is Of for a version that was chosen explicitly, which may be older than the default.
func Named(version string) Behavior {
	n := minor(version)
	if n < oldest {
		return Behavior{}
	}
	b := Behavior{offset: min(n-standard, Newest().offset)}
	if n == b.minor() && strings.Count(version, ".") > 1 {
		b.release = version
	}
	return b
}

// Newer reports whether version belongs to a later series than b.
func (b Behavior) Newer(version string) bool { return minor(version) > b.minor() }

// Older reports whether version belongs to an earlier series than b.
func (b Behavior) Older(version string) bool { return minor(version) > 0 && minor(version) < b.minor() }

// ForHosts returns the behavior that modules and interpreter discovery follow, which is never older than the default.
func (b Behavior) ForHosts() Behavior {
	if b.offset < 0 {
		return Behavior{}
	}
	return b
}

func (b Behavior) minor() int { return standard + b.offset }

// Predates reports whether version is older than the default behavior.
func Predates(version string) bool { return Behavior{}.Older(version) }

// Has reports whether the switch is on.
func (b Behavior) Has(s Switch) bool { return b.minor() >= int(s) }

// Before returns the last behavior without the switch.
func (s Switch) Before() Behavior { return Behavior{offset: int(s) - 1 - standard} }

// String returns the series, such as "2.19".
func (b Behavior) String() string { return fmt.Sprintf("2.%d", b.minor()) }

// Release returns the full version that playbooks see in ansible_version.
func (b Behavior) Release() string {
	if b.release != "" {
		return b.release
	}
	return releases[b.minor()-oldest]
}

// Pythons returns the versions of Python that the series supports on the controller, oldest first.
func (b Behavior) Pythons() []string { return strings.Fields(pythons[b.minor()-oldest]) }

// minor returns N for a version 2.N, 0 for text that is not a version, and more than any 2.N for later ones.
func minor(version string) int {
	first, rest, _ := strings.Cut(version, ".")
	second, _, _ := strings.Cut(rest, ".")
	major, _ := strconv.Atoi(first)
	n, _ := strconv.Atoi(second)
	return max((major-2)*1000+n, 0)
}
