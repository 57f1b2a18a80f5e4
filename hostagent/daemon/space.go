package daemon

import (
	"context"

	"volant/hostagent/undo/space"
	"volant/wire"
)

// yield has the undo stores of other users than the sub-task's make room for it, until stop is
// called. The executor that runs the sub-task looks after its own.
func (a *Agent) yield(ctx context.Context, session string, task *wire.Task) (stop func()) {
	return a.space.Watch(task, func(demand space.Demand) int64 {
		free := a.workers.GiveWay(ctx, session, task, demand)
		if task.Become != nil {
			free = min(free, a.exec.GiveWay(demand))
		}
		return free
	})
}
