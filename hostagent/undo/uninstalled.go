package undo

import (
	"bytes"
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// addUninstalledServices leaves a service stopped and disabled if the run removed packages, and its
// unit or program is gone. Its unit file and its settings are still restored.
func addUninstalledServices(p *plan) {
	if !slices.ContainsFunc(p.host.Items, isRemovedPackage) {
		return
	}

	const reason = "the unit or program of the service is gone, and removed packages are not installed again"
	obstacle := &decide.Action{Status: wire.UndoNotReversed, Reason: reason}
	for it, chain := range p.undecided(wire.ChangeFile) {
		unit := chain[0].oldTarget()
		if it.Absent && unit != "" && !chain[0].Dangling && decide.IsServiceFile(it.Name) && cannotStart(p, unit) {
			it.Obstacle = obstacle
		}
	}

	if !p.sim.h.isUndo() { // a service that stays down has to stop the later batches
		obstacle = &decide.Action{Status: wire.UndoFailed, Reason: reason}
	}
	for it := range p.undecided(wire.ChangeUnit) {
		if it.Absent && !it.New && !system.OfUser(it.Name) && cannotStart(p, definitionOf(p, it.Name)) {
			it.Obstacle = obstacle
		}
	}
}

func isRemovedPackage(it decide.Item) bool {
	return it.Kind == wire.ChangePackage && it.Absent && !it.New
}

// definitionOf returns the unit file that a service has after the undo, or else its init script.
func definitionOf(p *plan, service string) string {
	if filepath.IsAbs(service) {
		return service
	}

	unit := system.UnitFileName(service)
	template := decide.UnitName(unit) + "@" + filepath.Ext(unit)
	for _, name := range []string{unit, template, service} { // the last is for mounts and targets
		for _, dir := range slices.Concat(usage.UnitDirs, []string{"/run/systemd/transient", "/run/systemd/generator"}) {
			if file := filepath.Join(dir, name); !staysMissing(p, file) {
				return file
			}
		}
	}
	return filepath.Join("/etc/init.d", service)
}

func staysMissing(p *plan, file string) bool {
	chain := p.sim.chains[subject{wire.ChangeFile, file}]
	return missing(file) && (!p.changesPath(file) || slices.ContainsFunc(chain, isPackaged))
}

// cannotStart reports whether a unit file or init script, or the program that it starts, is missing
// after the undo.
func cannotStart(p *plan, definition string) bool {
	if staysMissing(p, definition) {
		return true
	}

	content := readTarget(definition)
	if old, _ := p.oldContent(p.sim.chains[subject{wire.ChangeFile, definition}]); len(old) > 0 {
		content = old
	}
	for line := range bytes.Lines(content) {
		setting, command, _ := strings.Cut(strings.TrimSpace(string(line)), "=")
		program, _, _ := strings.Cut(command, " ")
		literal := filepath.IsAbs(program) && !strings.ContainsAny(program, "$%\\\t")
		if (setting == "ExecStart" || setting == "DAEMON") && literal && staysMissing(p, program) {
			return true
		}
	}
	return false
}
