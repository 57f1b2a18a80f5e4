package undo

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// accountSettings are the settings of a unit that name accounts.
var accountSettings = map[string]wire.ChangeKind{
	"User": wire.ChangeUser, "SocketUser": wire.ChangeUser,
	"Group": wire.ChangeGroup, "SocketGroup": wire.ChangeGroup, "SupplementaryGroups": wire.ChangeGroup,
}

// accountsOfUnit returns the accounts without which a unit does not start.
func accountsOfUnit(unit []byte) (accounts []subject) {
	for line := range strings.Lines(strings.ReplaceAll(string(unit), "\\\n", " ")) {
		setting, names, _ := strings.Cut(line, "=")
		if kind, ok := accountSettings[strings.TrimSpace(setting)]; ok {
			for name := range strings.FieldsSeq(names) {
				accounts = append(accounts, subject{kind, strings.Trim(name, `"'`)})
			}
		}
	}
	return accounts
}

// removesOwnAccount reports whether the undo would remove a user or group that a task created.
func removesOwnAccount(it *decide.Item) bool {
	return removesAccount(it) && !it.Packaged
}

// addUnitAccounts keeps the new accounts that are named by a unit or drop-in in dir that is newer
// than the run. The run's own units keep theirs by their mentions, if they stay.
func addUnitAccounts(p *plan, dir string, ended time.Time) {
	if !slices.ContainsFunc(p.host.Items, func(it decide.Item) bool { return removesOwnAccount(&it) }) {
		return
	}

	for _, pattern := range []string{"*.service", "*.socket", "*.d/*.conf"} {
		units, _ := filepath.Glob(filepath.Join(dir, pattern)) // the patterns are valid
		for _, unit := range units {
			file, _ := usage.Follow(unit)
			st := usage.Stat(file)
			if st == nil || st.Mtim.Nano() <= ended.UnixNano() || p.changedByRun(file) {
				continue
			}

			for _, account := range accountsOfUnit(readStart(file)) {
				if i, ok := p.index[account]; ok && removesOwnAccount(&p.host.Items[i]) {
					obstruct(p, i, conflict(unit+" is newer than the run, and names it"))
				}
			}
		}
	}
}

// keepBusyGroups keeps the new groups with which a service runs that the undo leaves alone. A group
// that it has as a member does not count, since it starts without that membership too.
func (s *services) keepBusyGroups(ctx context.Context, begun []serviceAction) {
	p := s.plan
	for i := 0; i < len(p.host.Items) && !p.host.Lockout; i++ {
		it := &p.host.Items[i]
		if it.Kind != wire.ChangeGroup || !removesOwnAccount(it) || p.decided.Items[i].Verb != decide.Restore {
			continue
		}

		for _, process := range p.processes() {
			if !isGivenGroup(p, &process, it.Name) {
				continue
			}
			service := strings.TrimSuffix(process.Unit, ".service")
			actions, _ := s.actions(ctx)
			if !hasAction(append(actions, begun...), service, verbStart, verbRestart, verbReload, verbStop, verbRemove) {
				obstruct(p, i, conflict("the service "+service+" runs with this group"))
				p.decide(ctx)
				break
			}
		}
	}
}

// isGivenGroup reports whether a process of a service has a group from its own settings.
func isGivenGroup(p *plan, process *usage.Process, group string) bool {
	service := strings.TrimSuffix(process.Unit, ".service")
	hasGroup := slices.ContainsFunc(process.Groups, func(gid uint32) bool { return p.accounts.GroupNames[gid] == group })
	if !hasGroup || service == "" || strings.HasPrefix(service, "volant") || isAccessService(service) {
		return false
	}

	name := p.accounts.UserNames[process.UID]
	_, changedByRun := p.index[subject{wire.ChangeUser, name}] // the undo may have ended its membership
	user := p.accounts.User(name)
	return user != nil && !changedByRun && !slices.Contains(user.Groups, group)
}
