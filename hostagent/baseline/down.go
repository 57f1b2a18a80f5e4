package baseline

import (
	"context"
	"slices"
	"strings"
	"time"

	"volant/hostagent/undo/system"
)

// networkGrace is how long a service may take to come up after the network is restored.
const networkGrace = 5 * time.Second

// Lasting returns the system's services and sockets that are expected to keep running, and do,
// with their suffixes. It takes a fraction of the time of a Snapshot, so a run can afford it each
// time that it arms a lockout guard.
func Lasting(ctx context.Context) (units []string, err error) {
	all, err := system.ReadActiveServices(ctx)
	for _, s := range all {
		if s.Up() && !s.OnDemand && !s.Temporary {
			units = append(units, system.UnitFileName(s.Name))
		}
	}
	return units, err
}

// Down returns those of the units of Lasting that no longer work. ports are those that the host
// had at that time. A unit that has finished counts only if one of them has closed, since it may
// have been a server.
func Down(ctx context.Context, units []string, ports []system.Port) ([]string, error) {
	return thisHost().down(ctx, units, ports)
}

func (h *host) down(ctx context.Context, units []string, ports []system.Port) (down []string, err error) {
	check := Check{Grace: networkGrace, Patience: crashesFor}
	for _, unit := range units {
		// Without Worked the check does not end at the first failure, and so finds all.
		check.Expected = append(check.Expected, Expected{ServiceStatus: system.ServiceStatus{Name: strings.TrimSuffix(unit, ".service")}})
	}
	check.Read = h.reader(check.Expected)
	check.EndedUnrelated = func(e *Expected) bool {
		_, restarts := history(h.starts(ctx, e.Name)).sinceRequest()
		now, _ := h.read(ctx, []string{e.Name}) // after an error, it does not count as a worker
		alive := slices.Contains([]system.Condition{system.ServiceUp, system.ServiceCrashed}, Find(now, e.Name).Condition)
		worker := alive && restarts.cycles(time.Time{})

		_, open := h.addPorts(nil)
		return worker || (!LostPort(ports, open) && h.finished(ctx, e))
	}

	failures, err := check.Run(ctx)
	for _, f := range failures {
		down = append(down, system.UnitFileName(f.Name))
	}
	return down, err
}
