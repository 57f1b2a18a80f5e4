package reconcile

import (
	"slices"
	"time"

	"volant/controller/server/converge"
	"volant/controller/server/model"
)

// reconnectWithin is how long agents take to find a server that has started.
const reconnectWithin = time.Minute

// absentSince returns the sorted enrolled hosts that have not connected since a restore. They may
// have left after the backup.
func absentSince(restore model.Restore, f converge.Facts) (hosts []string) {
	for host, enrolled := range f.Enrolled {
		if enrolled.Seen.Before(restore.At) && f.Connected[host].IsZero() {
			hosts = append(hosts, host)
		}
	}
	slices.Sort(hosts)
	return hosts
}

// missingAndSettled returns those fields of converge.Visibility. A host that is not ephemeral, such
// as a database, must stay in its groups until a user removes it.
func missingAndSettled(absent []string, f converge.Facts) (missing map[string]bool, settled []string) {
	missing = map[string]bool{}
	for _, host := range absent {
		if f.Enrolled[host].Ephemeral > 0 {
			missing[host] = true
		}
	}
	if len(missing) == 0 {
		return nil, nil
	}

	for host, since := range f.Connected {
		if f.Now.Sub(since) >= reconnectWithin {
			settled = append(settled, host)
		}
	}
	return missing, settled
}
