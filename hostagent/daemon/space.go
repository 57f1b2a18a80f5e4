package daemon

import (
	"context"

	"volant/hostagent/undo/space"
	"volant/wire"
)

// yield makes the undo stores of other users free space for a sub-task, until stop is called. The executor
// that runs the sub-task handles the store of the sub-task's own user.
func (a *Agent) yield(ctx context.Context, session string, task *wire.Task) (stop func()) {
	return a.space.Watch(task, func(demand space.Demand) int64 {
		free := a.workers.GiveWay(ctx, session, task, demand)
		if task.Become != nil {
			free = min(free, a.exec.GiveWay(demand))
		}
		return free
	})
}
