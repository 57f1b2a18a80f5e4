package record

import (
	"strings"

	"volant/wire"
)

// Extent grades how much a run has changed on a host.
type Extent uint8

// The extents, in ascending order.
const (
	ExtentNone     Extent = iota // at most a reload of systemd's units, which converged runs do too
	ExtentRestarts               // only restarts and reloads of services
	ExtentMore
)

// ReloadsUnits reports whether a change is a reload of systemd itself, and not of a service.
func ReloadsUnits(c wire.Change) bool {
	return c.Kind == wire.ChangeReload && strings.TrimPrefix(c.Name, "user/") == "systemd"
}

// ExtentOf grades the changes of one task. A task that names none may have changed anything.
func ExtentOf(changes []wire.Change) Extent {
	if len(changes) == 0 {
		return ExtentMore
	}
	extent := ExtentNone
	for _, c := range changes {
		switch {
		case ReloadsUnits(c):
		case c.Kind == wire.ChangeReload || c.Kind == wire.ChangeRestart:
			extent = ExtentRestarts
		default:
			return ExtentMore
		}
	}
	return extent
}
