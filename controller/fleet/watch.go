package fleet

import (
	"context"
	"crypto/rand"

	"volant/wire"
)

// Register sends a set to an agent that has wire.FeatureWatch, and returns the set's status. run is Link.Run.
func Register(ctx context.Context, run func(context.Context, *Request) (*Answer, error), set wire.WatchSet) (wire.Hint, error) {
	task := wire.WatchTask(set)
	task.ID.Host = wire.WatchModule + "/" + rand.Text()
	ans, err := run(ctx, &Request{Task: task})
	if err != nil {
		return wire.Hint{}, err
	}
	return wire.HintOf(ans.Outcome)
}
