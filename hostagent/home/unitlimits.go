package home

import (
	"context"
	"fmt"
	"math"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// inheritedLimits returns the limits that a child of this process gets, or nil if they are unknown.
// They differ from its own, since the Go runtime raises that of open files.
func inheritedLimits() []Limit {
	text, _ := exec.Command("cat", "/proc/self/limits").Output() //nolint:noctx // it ends at once
	return parseLimits(string(text))
}

// differentLimits describes the soft limits of tasks that differ from those of a login.
func differentLimits(tasks, login []Limit) string {
	var list []string
	for _, l := range tasks {
		i := slices.IndexFunc(login, func(other Limit) bool { return other.Name == l.Name })
		if i >= 0 && !nearlyEqual(l.Soft, login[i].Soft) {
			list = append(list, fmt.Sprintf("%s is %s instead of %s", strings.ToLower(l.Name), l.Soft, login[i].Soft))
		}
	}
	return strings.Join(list, ", ")
}

// nearlyEqual allows 1%, because defaults that depend on the memory vary between boots.
func nearlyEqual(a, b string) bool {
	x, _ := strconv.ParseFloat(a, 64) // also parses "infinity"
	y, _ := strconv.ParseFloat(b, 64)
	return a == b || math.Abs(x-y) < min(x, y)/100
}

// withLimits returns the text of a unit with new values for its limits.
func withLimits(text string, limits []Limit) string {
	lines := strings.Split(text, "\n")
	for _, l := range limits {
		key := "Limit" + l.Name + "="
		if i := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, key) }); i >= 0 {
			lines[i] = key + l.Soft + ":" + l.Hard
		}
	}
	return strings.Join(lines, "\n")
}

// limitsChanged reports whether a login has other limits than the one before it.
func limitsChanged(before, now []Limit) bool {
	return !slices.EqualFunc(before, now, func(a, b Limit) bool {
		return a.Name == b.Name && nearlyEqual(a.Soft, b.Soft) && nearlyEqual(a.Hard, b.Hard)
	})
}

// cannotRaiseLimits reports whether a login has gained a hard limit above that of an agent in a
// user's unit. Only an agent that the login itself starts can have it. s may be nil.
func (s *Serving) cannotRaiseLimits(before, now Login) bool {
	if s == nil || s.Unit != unitUser {
		return false
	}
	return slices.ContainsFunc(now.Limits, func(l Limit) bool {
		exceeded := func(old Limit) bool {
			return old.Name == l.Name && limitValue(l.Hard) > limitValue(old.Hard) && !nearlyEqual(l.Hard, old.Hard)
		}
		return slices.ContainsFunc(before.Limits, exceeded) && slices.ContainsFunc(s.TaskLimits, exceeded)
	})
}

// limitValue parses the soft or hard value of a Limit.
func limitValue(text string) uint64 {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return math.MaxUint64
	}
	return n
}

// AdoptLoginLimits gives this process the limits of the recorded login, as far as it may raise
// them. An agent in a unit calls it before it starts its successor, which inherits them.
func (h Home) AdoptLoginLimits() {
	for _, l := range h.loadLogin().Limits {
		resource, known := resources[l.Name]
		var own syscall.Rlimit
		if !known || syscall.Getrlimit(resource, &own) != nil {
			continue
		}
		soft, hard := limitValue(l.Soft), limitValue(l.Hard)
		if syscall.Setrlimit(resource, &syscall.Rlimit{Cur: soft, Max: hard}) != nil {
			_ = syscall.Setrlimit(resource, &syscall.Rlimit{Cur: min(soft, own.Max), Max: own.Max}) // doctor reports a difference
		}
	}
}

// updateLimits saves the limits of a login for the next boot. It does not reload systemd, which
// would also load the edits of other units.
func (u *unit) updateLimits(ctx context.Context, login Login) error {
	old, err := os.ReadFile(u.file)
	text := withLimits(string(old), login.Limits)
	if err != nil || text == string(old) {
		return err
	}
	return u.write(ctx, text)
}
