package agenthome

import (
	"cmp"
	"fmt"
)

// ArmedError refuses an uninstall on a host that is armed for a run, whose ID may be unknown.
func ArmedError(run string) error {
	return fmt.Errorf("not removed, because the host is armed (--revert-on-lockout); wait until the run is confirmed or reverted, "+
		"or keep its changes with `volant agent disarm --run %.100s`", cmp.Or(run, "ID"))
}
