package lockout

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"volant/hostagent/baseline"
	"volant/hostagent/undo/system"
	"volant/wire"
)

// startWithin is how long the services have to come up after the network is restored.
const startWithin = 5 * time.Second

// runningServices returns the services that are expected to keep running, and do.
func runningServices(ctx context.Context) (names []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, commandWithin)
	defer cancel()

	all, err := system.ReadActiveServices(ctx)
	for _, s := range all {
		switch {
		case !s.Up(), s.OnDemand, s.Temporary:
		case strings.HasSuffix(s.Name, ".socket"):
			names = append(names, s.Name)
		default:
			names = append(names, s.Name+".service")
		}
	}
	return names, err
}

// jobFinished reports whether a service is not a daemon, and has exited with 0 by itself.
func jobFinished(ctx context.Context, unit string) bool {
	ctx, cancel := context.WithTimeout(ctx, commandWithin)
	defer cancel()

	stops := baseline.Stops{Touched: func(string) bool { return false }, Read: baseline.Read, LastJob: system.LastJob}
	name, isService := strings.CutSuffix(unit, ".service")
	return isService && stops.Finished(ctx, &baseline.Expected{ServiceStatus: system.ServiceStatus{Name: name}})
}

func openPorts() []system.Port { return system.ReadRunning().Ports }

// checkServices adds the services that ran before the run and are down, whether the run or the
// revert has stopped them. One that has finished counts only if a port has closed, since it may
// have been a server.
func (g *guard) checkServices(ctx context.Context, o *outcome) {
	for waited := time.Duration(0); len(g.Services) > 0; waited += time.Second {
		running, err := g.running(ctx)
		if err != nil {
			o.items = append(o.items, result(wire.ChangeExternal, "check of the services", err))
			return
		}

		lostPort := baseline.LostPort(&system.Running{Ports: g.Ports}, &system.Running{Ports: g.ports()})
		o.down = slices.DeleteFunc(slices.Clone(g.Services), func(name string) bool {
			return slices.Contains(running, name) || (!lostPort && g.finished(ctx, name))
		})
		if len(o.down) == 0 || waited >= startWithin || g.clock.sleep(ctx, time.Second) != nil {
			break
		}
	}

	for _, name := range o.down { // they count as remaining items
		reported := slices.ContainsFunc(o.items, func(it wire.UndoItem) bool {
			return it.Action == wire.UndoChecked && it.Change.Name == strings.TrimSuffix(name, ".service")
		})
		if !reported {
			it := result(wire.ChangeUnit, name, errors.New("it ran before the run, and is down"))
			it.Action = wire.UndoChecked
			o.items = append(o.items, it)
		}
	}
}
