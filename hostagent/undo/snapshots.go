package undo

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/baseline"
	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// askPersistence is answered with what Redis has saved, and whether it saves when it stops.
const askPersistence = "INFO persistence\r\nCONFIG GET save"

// allSaved reports whether a reply to askPersistence says that the snapshot has all data.
func allSaved(reply string) bool { return strings.Contains(reply, "\nrdb_changes_since_last_save:0\r") }

// savesNothing reports whether a reply to askPersistence says that Redis does not write its data.
func savesNothing(reply string) bool {
	return strings.Contains(reply, "\naof_enabled:0\r") && strings.Contains(reply, "\nsave\r\n$0\r")
}

// lossAtRestart returns why a service is a Redis that would lose data in a restart, or "".
func lossAtRestart(ctx context.Context, v *system.ServiceStatus) string {
	now := redisSettingsOf(v, readStart)
	if len(now.files) == 0 {
		return ""
	}
	return now.unsavedKeys(now.ask(ctx, v.Name, askPersistence+"\r\nINFO keyspace"))
}

// unsavedKeys is lossAtRestart for a reply of Redis.
func (c *redisSettings) unsavedKeys(reply string) string {
	switch {
	case c.onlyInMemory() && hasNoKeys(reply):
	case c.onlyInMemory():
		return "holds its keys only in memory, so a restart would lose them"
	case savesNothing(reply) && !allSaved(reply):
		return "has unsaved changes and is set not to save them, so a restart would lose them"
	}
	return ""
}

// keepUnsavedKeys prevents the restart of a Redis that would lose data, and of the services with
// which systemd would restart it.
func (s *services) keepUnsavedKeys(ctx context.Context) {
	actions, _ := s.actions(ctx)
	for _, a := range actions {
		v := baseline.Find(s.list, a.Name)
		if a.Verb != verbRestart || (s.plan.host.Lockout && isAccessService(v.Name)) {
			continue
		}

		for _, other := range restartedWith(v, s.list) {
			loss := lossAtRestart(ctx, other)
			if loss == "" {
				continue
			}
			s.keepInputs(ctx, v, "Redis "+loss)
			if left, _ := s.actions(ctx); hasAction(left, v.Name, verbRestart) {
				s.withholdRestart(ctx, v, "Redis "+loss)
			}
			break
		}
	}
}

// judgeSnapshots examines the snapshots that the run replaced while Redis was stopped. The undo
// stops it too, and it then writes its snapshot again. That is no conflict if it has the same data,
// and the entries of those files are returned. The others stay.
func (s *services) judgeSnapshots(ctx context.Context) (unchanged []*entry) {
	p := s.plan
	for it, chain := range p.undecided(wire.ChangeFile) {
		last := chain[len(chain)-1]
		if filepath.Ext(it.Name) != ".rdb" || p.host.Lockout || p.action(last).Verb != decide.Restore {
			continue
		}

		for at := range s.list {
			v := &s.list[at]
			if !s.savesAtStop(v, last) {
				continue
			}
			if !last.Metadata && allSaved(askRedis(ctx, v.Name, askPersistence)) {
				unchanged = append(unchanged, last)
				continue
			}
			keepForData(it, "", "its service may have newer data, which it writes there when it stops")
			p.decide(ctx)
		}
	}
	return unchanged
}

// savesAtStop reports whether a service is a Redis that the undo stops for a time before it
// restores an entry, and that writes the file of that entry then.
func (s *services) savesAtStop(v *system.ServiceStatus, file *entry) bool {
	startedAfter := slices.ContainsFunc(s.named, func(e *entry) bool {
		started := e.Kind == wire.ChangeUnit && v.Is(e.Name) && !system.Runs(e.Before)
		return started && e.step.time > file.step.time && s.plan.host.Items[s.plan.index[e.subject()]].Cycled
	})
	if !startedAfter {
		return false
	}

	now := redisSettingsOf(v, readStart)
	runsThere := slices.ContainsFunc(s.plan.processes(), func(process usage.Process) bool {
		return process.Unit == system.UnitFileName(v.Name) && process.Dir == filepath.Dir(file.Name)
	})
	isSnapshot := filepath.Base(file.Name) == cmp.Or(now.snapshot, "dump.rdb")
	return len(now.files) > 0 && !now.noSnapshots && runsThere && isSnapshot
}
