package lockout

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"volant/hostagent/lockout/gate"
	"volant/hostagent/undo"
	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/internal/lazyregexp"
)

// privilegedSetting matches the lines of a unit that give it more rights than its user has.
var privilegedSetting = lazyregexp.New(`(?m)^\s*(Exec\w+\s*=\s*[-@:]*[+!]|PermissionsStartOnly|AmbientCapabilities|SupplementaryGroups)`)

// readApplications returns nil if a login may need an application.
func (g *guard) readApplications(ctx context.Context) *undo.Applications {
	if len(g.LoginInputs) == 0 {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, listWithin)
	defer cancel()
	services, err := system.ReadServices(ctx, false)
	if err != nil {
		return nil
	}

	found, _ := inTime(func() *undo.Applications { // then nothing stays
		listening, _ := system.AddPorts(services)
		return g.findApplications(ctx, listening)
	})
	return found
}

func (g *guard) findApplications(ctx context.Context, services []system.ServiceStatus) *undo.Applications {
	marked := g.marked()
	found := &undo.Applications{NetworkChanged: marked[gate.Firewall] || marked[gate.Network]}
	if g.isSplit() {
		found.Split = &undo.Split{LoginInputs: g.LoginInputs, SSHPort: g.Connection.Port}
	}
	own := pathSet{}
	workers := pathSet{}
	shared := pathSet{}
	for _, s := range services {
		if g.isApplication(ctx, &s) {
			found.Services = append(found.Services, s.Name)
			// A revert keeps the configuration with the program only for a TCP server.
			if slices.ContainsFunc(s.Ports, func(p system.Port) bool { return !p.UDP && !p.Ephemeral }) {
				own.addNamed([]byte(s.Unit.Settings), 1)
			} else {
				workers.addNamed([]byte(s.Unit.Settings), 1)
			}
			continue
		}

		idle := s.Condition < system.ServiceChanging && !slices.Contains(g.Services, s.Name+".service")
		if idle && g.isUnprivileged(ctx, &s) {
			workers.addNamed([]byte(s.Unit.Settings), 1)
			continue
		}

		name, _, _ := strings.Cut(filepath.Base(s.Name), "@")
		for _, path := range []string{s.Unit.File, "/etc/" + name, "/opt/" + name, "/srv/" + name} {
			shared.add(path, maxNaming)
		}
		shared.addNamed([]byte(s.Unit.Settings), maxNaming)
	}

	found.Paths = slices.Sorted(maps.Keys(own))
	found.Workers = slices.Sorted(maps.Keys(workers))
	found.Jobs = slices.DeleteFunc(slices.Clone(g.JobInputs), shared.has)
	found.Shared = slices.Concat(g.LoginInputs, slices.Sorted(maps.Keys(shared)))
	return found
}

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
