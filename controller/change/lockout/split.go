package lockout

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"volant/internal/plural"
	"volant/internal/py/shlex"
)

// maxNamed is the number of hosts above which a limit excludes the others instead.
const maxNamed = 10

// warnOfSplit notes how the confirmation of some hosts has ended. If one is locked out, it says how
// to undo the hosts that keep the run, which may depend on what that host reverts.
func (k *Keeper) warnOfSplit(hosts map[string]*host) {
	k.mu.Lock()
	defer k.mu.Unlock()
	lockedOut := false
	notified := false
	for name, h := range hosts {
		if h.stop != nil {
			k.confirmed[name] = h.failure == nil
			lockedOut = lockedOut || h.failure != nil
			notified = notified || (h.failure != nil && h.notified.Load())
		}
	}
	if !lockedOut || k.opt.Changed == nil {
		return
	}

	var keeping, excluded []string
	for _, name := range slices.Sorted(maps.Keys(k.confirmed)) {
		if !k.confirmed[name] {
			excluded = append(excluded, "!"+name)
		} else if k.opt.Changed(name) {
			keeping = append(keeping, name)
		}
	}
	if len(keeping) == 0 {
		return
	}
	if notified {
		k.warnOfKeptConnections(len(keeping))
		return
	}

	options := "--limit " + shlex.Quote(strings.Join(keeping, ","))
	if k.opt.Server != "" { // it takes only names
		options += " --on " + shlex.Quote(k.opt.Server)
	} else if len(keeping) > maxNamed {
		options = "--limit " + shlex.Quote("all,"+strings.Join(excluded, ","))
	}
	const format = "Only locked-out hosts revert. This run stays on %s, which may depend on the reverted changes. To undo it there: volant undo %s %s"
	k.opt.Warn(fmt.Sprintf(format, plural.Count(len(keeping), "other host"), k.opt.Run, options))
}

// warnOfKeptConnections has the undo of all hosts, since one of only the others would separate
// them from what the locked-out hosts keep.
func (k *Keeper) warnOfKeptConnections(others int) {
	command := "volant undo " + k.opt.Run
	if k.opt.Server != "" {
		command += " --on " + shlex.Quote(k.opt.Server)
	}
	const format = "Only locked-out hosts revert. This run stays on %s, so services keep their new addresses, ports and passwords " +
		"unless access may depend on them. To undo it everywhere after the revert: %s"
	k.opt.Warn(fmt.Sprintf(format, plural.Count(others, "other host"), command))
}
