package baseline

import (
	"context"
	"slices"
	"time"

	"volant/hostagent/undo/system"
)

// Read returns the status of the named units and init scripts.
func Read(ctx context.Context, names []string) (services []system.ServiceStatus, err error) {
	units := map[bool][]string{} // by whether the user's manager has them
	for _, name := range names {
		if system.IsScript(name) {
			services = append(services, system.ReadScript(ctx, name))
			continue
		}
		user := system.OfUser(name)
		units[user] = append(units[user], name)
	}

	for user, names := range units {
		list, err := system.ReadServices(ctx, user, names...)
		if err != nil {
			return nil, err
		}
		services = append(services, list...)
	}
	return services, nil
}

// Reader returns the Check.Read of this host. It reads only the services that may have changed.
func Reader(expected []Expected) func(context.Context) ([]system.ServiceStatus, []system.Port, error) {
	var names []string
	var last []system.ServiceStatus
	for _, s := range expected {
		if !s.Unmanaged {
			names = append(names, s.Name)
			last = append(last, s.ServiceStatus)
		}
	}

	listens := slices.ContainsFunc(expected, func(s Expected) bool { return len(s.Ports) > 0 })
	return func(ctx context.Context) ([]system.ServiceStatus, []system.Port, error) {
		unchanged := system.StillUp(ctx, last)
		others := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return Find(unchanged, name).Up() })
		services, err := Read(ctx, others)
		services = append(services, unchanged...)
		last = services
		if !listens {
			return services, nil, err
		}
		services, ports := system.AddPorts(services)
		return services, ports, err
	}
}

// Working returns the services that work, with their ports. One that has just been restarted after
// a crash has to stay up first.
func Working(ctx context.Context, services []system.ServiceStatus) []system.ServiceStatus {
	working := slices.DeleteFunc(slices.Clone(services), func(s system.ServiceStatus) bool {
		return !s.Up() || crashesAgain(ctx, &s)
	})
	working, _ = system.AddPorts(working)
	return working
}

func crashesAgain(ctx context.Context, s *system.ServiceStatus) bool {
	if s.Unit.Restarts == 0 || (s.Temporary && !s.Unit.Supervised) {
		return false
	}

	select {
	case <-ctx.Done():
	case <-time.After(min(Settle-time.Since(s.Unit.Started), Settle)):
	}
	list, err := Read(ctx, []string{s.Name})
	now := Find(list, s.Name)
	return err == nil && (!now.Up() || now.Unit.Invocation != s.Unit.Invocation)
}
