package baseline

import (
	"slices"

	"volant/hostagent/undo/system"
)

// Reloaded is a service that an undo only reloads, with the ports that its restored files name.
// Many services report a successful reload, but keep the addresses on which they listen.
type Reloaded struct {
	Name string
	// Ports are named by the old or the run's content, and Regained only by the old content.
	Ports, Regained []uint16
	// Workers are the IDs of the processes that a reload replaces, if the service is nginx.
	Workers []int `cbor:",omitempty"`
}

// Rejected reports whether the service has workers, and all are older than the reload.
func (r *Reloaded) Rejected(workers []int) bool {
	isNew := func(pid int) bool { return !slices.Contains(r.Workers, pid) }
	return len(workers) > 0 && !slices.ContainsFunc(workers, isNew)
}

// Difference is a listener that has appeared or is missing since before the run.
type Difference struct {
	system.Listener
	Missing bool
	// Closed says that nothing has the port, so another service may have had it.
	Closed bool
}

func (d Difference) String() string {
	switch {
	case d.Closed:
		return "nothing listens on " + d.Listener.String() + ", unlike before the run"
	case d.Missing:
		return "it does not listen on " + d.Listener.String() + ", unlike before the run"
	}
	return "it still listens on " + d.Listener.String() + ", unlike before the run"
}

// Differences compares the host's listeners before the run and now, on the named ports. owned are
// the present ports of the service; those of other services do not count.
func (r *Reloaded) Differences(before, now []system.Listener, owned []system.Port) (list []Difference) {
	namedAndOwned := func(port system.Port) bool {
		return slices.Contains(r.Ports, port.Number) && slices.Contains(owned, port)
	}
	for _, l := range now {
		if namedAndOwned(l.Port) && !slices.Contains(before, l) {
			list = append(list, Difference{Listener: l})
		}
	}

	for _, l := range before {
		closed := !slices.ContainsFunc(now, func(other system.Listener) bool { return other.Port == l.Port })
		regained := closed && slices.Contains(r.Regained, l.Port.Number)
		if regained || (namedAndOwned(l.Port) && !slices.Contains(now, l)) {
			list = append(list, Difference{Listener: l, Missing: true, Closed: closed})
		}
	}
	return list
}

// LostPort reports whether a fixed port of the host has been closed.
func LostPort(before, now []system.Port) bool {
	return slices.ContainsFunc(before, func(p system.Port) bool { return !p.Ephemeral && !slices.Contains(now, p) })
}
