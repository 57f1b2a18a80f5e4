package lockout

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/internal/lazyregexp"
)

// privilegedSetting matches the lines of a unit that give it more rights than its user has.
var privilegedSetting = lazyregexp.New(`(?m)^\s*(Exec\w+\s*=\s*[-@:]*[+!]|PermissionsStartOnly|AmbientCapabilities|SupplementaryGroups)`)

// isApplication reports whether a service ran before the run, still runs, and lacks the rights to
// interfere with a login.
func (g *guard) isApplication(ctx context.Context, s *system.ServiceStatus) bool {
	keptRunning := s.Up() && s.Unit.Resident && slices.Contains(g.Services, s.Name+".service")
	return keptRunning && g.isUnprivileged(ctx, s)
}

func (g *guard) isUnprivileged(ctx context.Context, s *system.ServiceStatus) bool {
	const firstUnprivileged = 1024
	user := s.Unit.User
	ofSystem := func(p system.Port) bool { return p.Number < firstUnprivileged || int(p.Number) == g.Connection.Port }
	if user == "" || slices.ContainsFunc(s.Ports, ofSystem) {
		return false
	}

	if !isOrdinaryUser(ctx, g, user) {
		return false
	}
	unit := outputOf(ctx, g, "systemctl", "cat", "--", s.Name+".service")
	return unit != "" && !privilegedSetting.MatchString(unit)
}

// isOrdinaryUser reports whether a user is neither root nor the login, and has no further rights.
func isOrdinaryUser(ctx context.Context, g *guard, user string) bool {
	uid, err := strconv.Atoi(outputOf(ctx, g, "id", "-u", "--", user))
	if err != nil || uid == 0 || uid == g.UID {
		return false
	}

	onlyOwnGroup := outputOf(ctx, g, "id", "-Gn", "--", user) == user
	return onlyOwnGroup && !g.mayBecome(user)
}

func outputOf(ctx context.Context, g *guard, args ...string) string {
	out, _ := g.runner(ctx, command{args: args, within: commandWithin, limit: maxInputBytes}) // no output fails the tests
	return strings.TrimSpace(string(out))
}

// mayBecome reports whether a rule of sudo or doas names a user or the group of that name.
func (g *guard) mayBecome(user string) bool {
	files, _ := filepath.Glob(g.path("/etc/sudoers.d/*")) // the pattern is valid
	names := func(word string) bool { return strings.TrimPrefix(word, "%") == user }
	return slices.ContainsFunc(append(files, g.path("/etc/sudoers"), g.path("/etc/doas.conf")), func(file string) bool {
		rules, _ := os.ReadFile(file) // then it grants nothing
		return slices.ContainsFunc(decide.Words(rules), names)
	})
}
