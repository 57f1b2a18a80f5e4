package task

import (
	"slices"

	"volant/actions"
	"volant/internal/py/value"
)

// serviceActions are the actions that can restart or reload a service.
var serviceActions = []string{"service", "systemd", "systemd_service", "sysvinit"}

// onlyRestarts reports whether a service task with some arguments and a result changes nothing but
// restart or reload. Such a task reports a change on every host, also on one that is in sync.
func onlyRestarts(resolved string, args, result *value.Dict) bool {
	if args == nil || !slices.Contains(serviceActions, actions.Short(resolved)) {
		return false
	}
	if state, _ := args.Str("state"); state != "restarted" && state != "reloaded" {
		return false
	}

	unit, _ := result.Lookup("status").(*value.Dict) // only systemd's units have these properties
	active, _ := unit.Str("ActiveState")
	fileState, _ := unit.Str("UnitFileState")
	startsStoppedUnit := active != "" && active != "active"
	mayChangeBoot := args.Lookup("enabled") != nil && (fileState != "enabled" || result.Lookup("enabled") != true)
	mayChangeMask := args.Lookup("masked") != nil && (fileState == "masked" || value.Truth(args.Lookup("masked")))
	return !startsStoppedUnit && !mayChangeBoot && !mayChangeMask
}
