package baseline

import (
	"context"
	"os"
	"time"

	"volant/hostagent/baseline/sites"
	"volant/hostagent/undo/system"
	"volant/stage"
)

// host is all that a snapshot reads. Tests replace its parts to control time.
type host struct {
	boot      func() string
	monotonic func() time.Duration
	units     func(context.Context) ([]system.ServiceStatus, error)
	reader    func([]Expected) func(context.Context) ([]system.ServiceStatus, []system.Port, error)
	addPorts  func([]system.ServiceStatus) ([]system.ServiceStatus, []system.Port)
	read      func(ctx context.Context, names []string) ([]system.ServiceStatus, error)
	lastJob   func(ctx context.Context, name string) (verb string, at time.Time)
	starts    func(ctx context.Context, name string) []system.Start
	sites     func(services []string) []sites.Site
}

func thisHost() *host {
	return &host{
		boot: stage.BootID, monotonic: system.Monotonic, units: readUnits, reader: Reader, addPorts: system.AddPorts,
		read: Read, lastJob: system.LastJob, starts: system.Starts, sites: sites.Find,
	}
}

// readUnits returns the system's units, and for a user other than root also those of that user.
func readUnits(ctx context.Context) ([]system.ServiceStatus, error) {
	units, err := system.ReadServices(ctx, false)
	if os.Geteuid() == 0 {
		return units, err
	}
	own, _ := system.ReadServices(ctx, true) // a user may have no access to a manager
	return append(units, own...), ctx.Err()
}

// finished reports whether a service was a job that has exited with 0 by itself.
func (h *host) finished(ctx context.Context, service *Expected) bool {
	stops := Stops{Touched: func(string) bool { return false }, Read: h.read, LastJob: h.lastJob}
	return !system.IsTrigger(service.Name) && stops.Finished(ctx, service)
}
