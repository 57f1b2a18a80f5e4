package undo

import (
	"context"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/internal/lazyregexp"
	"volant/wire"
)

// The scripts of a package start its service in an upgrade, also if it was stopped on purpose, as
// on the standby of a cluster. That is recorded as a change of the service.

var (
	packageModules = []string{"apt", "dnf", "dnf5", "yum", "zypper"}
	installCommand = lazyregexp.New(`\b(apt|apt-get|aptitude|dnf5?|yum|zypper)\s[^;&|]*(install|upgrade|update|patch)\b|` +
		`\b(dpkg|rpm)\s+(-i|-U|--install|--upgrade|--configure)`)
)

// noteRunning notes which services run, if a change may install packages.
func (r *Recorder) noteRunning(c resource.Change) {
	w := &r.watch
	if w.task == nil || w.running != nil || (c.Kind != wire.ChangePackage && c.Kind != wire.ChangeProgram) {
		return
	}

	module := r.module[strings.LastIndexByte(r.module, '.')+1:]
	if c.Kind == wire.ChangePackage || slices.Contains(packageModules, module) || mayInstall(w.commandLine()) {
		w.runningAt = time.Now()
		w.running = &system.Running{Services: system.RunningServices()}
	}
}

// mayInstall reports whether a command line may install or upgrade packages. It first looks for
// the name of a package manager, so that most commands do not compile installCommand.
func mayInstall(line string) bool {
	namesManager := slices.ContainsFunc([]string{"apt", "dnf", "yum", "zypper", "dpkg", "rpm"}, func(name string) bool {
		return strings.Contains(line, name)
	})
	return namesManager && installCommand.MatchString(line)
}

// startedServices returns the entries of the services that were started together with a change of
// packages. Those of a new package are left out: they end with its removal.
func (r *Recorder) startedServices(ctx context.Context) (entries []*entry) {
	before := r.watch.running
	if before == nil || !slices.ContainsFunc(r.entries, func(e *entry) bool { return e.Kind == wire.ChangePackage }) {
		return nil
	}

	names := slices.DeleteFunc(system.RunningServices(), func(name string) bool {
		return slices.Contains(before.Services, name) || system.OfUser(name) || r.latest[subject{wire.ChangeUnit, name}] != nil
	})
	if len(names) == 0 {
		return nil
	}

	services, _ := system.ReadServices(ctx, false, names...) // then none is known to stay up
	installed := r.installedUnitFiles(ctx)
	for _, s := range services {
		onDemand := s.OnDemand && !s.Unit.Permanent && !s.Unit.Wanted
		if !s.Up() || !s.Unit.Resident || s.Temporary || onDemand || installed[unitFileOf(&s)] {
			continue
		}
		if onlyRestartedItself(ctx, &s, r.watch.runningAt) {
			continue
		}

		e := &entry{Kind: wire.ChangeUnit, Name: s.Name, Reversal: wire.ReversalCounter, Observed: true, settled: true}
		e.Before, e.After = system.StartOfService()
		entries = append(entries, r.number(e))
	}
	return entries
}

// onlyRestartedItself reports whether all starts of a service since a time were restarts by
// systemd. A worker that exits regularly has no process in between, and an undo must not stop it.
func onlyRestartedItself(ctx context.Context, s *system.ServiceStatus, since time.Time) bool {
	requested := func(start system.Start) bool { return start.Cause == system.ByRequest && start.At.After(since) }
	return s.Unit.Restarts > 0 && !slices.ContainsFunc(system.Starts(ctx, s.Name), requested)
}

// unitFileOf returns the name of the unit file or the init script of a service.
func unitFileOf(s *system.ServiceStatus) string {
	if s.Unit.Generated {
		return "init.d/" + s.Name
	}
	return "system/" + filepath.Base(s.Unit.File)
}

// installedUnitFiles returns the files of the packages that the sub-task has newly installed, in
// the form of unitFileOf.
func (r *Recorder) installedUnitFiles(ctx context.Context) map[string]bool {
	var names []string
	for _, e := range r.entries {
		if e.installs() {
			names = append(names, e.Name)
		}
	}
	if names == nil {
		return nil
	}

	units := map[string]bool{}
	for p := range maps.Values(system.ReadPackages(ctx, names)) {
		for _, path := range p.Paths {
			if dir := filepath.Base(filepath.Dir(path)); dir == "system" || dir == "init.d" {
				units[dir+"/"+filepath.Base(path)] = true
			}
		}
	}
	return units
}

func startWarnings(started []*entry) (warnings []string) {
	for _, e := range started[:min(len(started), wire.MaxChangeWarnings-1)] {
		warnings = append(warnings, clip("The scripts of a package started the service "+e.Name+", which was not running."))
	}
	return warnings
}
