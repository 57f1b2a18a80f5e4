package lockout

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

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

// checkServices adds the services that ran before the run and are down, whether the run or the
// revert has stopped them.
func (g *guard) checkServices(ctx context.Context, o *outcome) {
	for waited := time.Duration(0); len(g.Services) > 0; waited += time.Second {
		running, err := g.running(ctx)
		if err != nil {
			o.items = append(o.items, result(wire.ChangeExternal, "check of the services", err))
			return
		}

		o.down = slices.DeleteFunc(slices.Clone(g.Services), func(name string) bool { return slices.Contains(running, name) })
		if len(o.down) == 0 || waited >= startWithin || g.clock.sleep(ctx, time.Second) != nil {
			break
		}
	}

	for _, name := range o.down { // controllers up to 0.4.0 show only items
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
