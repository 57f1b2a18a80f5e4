package space

import (
	"slices"
	"strings"

	"volant/wire"
)

// Demand is how many bytes a sub-task may write before a Watcher can react.
type Demand int64

// Unknown is the demand of a sub-task that may write any amount.
const Unknown Demand = 1 << 30

// boundedModules write little besides the files that the controller sends.
var boundedModules = []string{
	"async_status", "authorized_key", "blockinfile", "copy", "cron", "file", "find", "getent", "group", "hostname", "ini_file",
	"known_hosts", "lineinfile", "ping", "replace", "service", "setup", "slurp", "stat", "sysctl", "systemd", "systemd_service",
	"tempfile", "user", "wait_for",
}

// Writes reports whether stores make room for a sub-task. An undo needs their data.
func Writes(t *wire.Task) bool {
	return t.Mode == wire.ModeRun && !t.Check && t.Module != wire.UndoModule && t.Module != wire.GetModule && t.Module != wire.BaselineModule
}

// DemandOf estimates what a sub-task writes. A file counts twice: it is staged, and then copied.
func DemandOf(t *wire.Task) Demand {
	name := t.Module[strings.LastIndexByte(t.Module, '.')+1:]
	bounded := t.Module == wire.TreeModule || slices.Contains(boundedModules, name) ||
		strings.HasSuffix(name, "_facts") || strings.HasSuffix(name, "_info")
	copiesOnHost := name == "copy" && len(t.Files) == 0
	if !bounded || copiesOnHost {
		return Unknown
	}
	var demand Demand
	add := func(f *wire.TaskFile) { demand = min(demand+2*min(Demand(f.Size), Unknown), Unknown) }
	for i := range t.Files {
		add(&t.Files[i])
	}
	if t.Then != nil && t.Then.File != nil {
		add(t.Then.File)
	}
	return max(demand, 0)
}
