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
