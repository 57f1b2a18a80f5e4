package agentmain

import (
	"context"
	"os"
	"time"

	"volant/hostagent/rootwatch"
)

// rootWatchWithin bounds one registration, in case its agent is gone.
const rootWatchWithin = 2 * time.Minute

type rootWatchCmd struct {
	Role string `arg:"" enum:"register,serve,clean" help:"register, serve or clean."`
	UID  int    `arg:"" help:"The user ID of the agent."`
}

// Run implements the command: one of the processes of package rootwatch.
func (c *rootWatchCmd) Run() error {
	switch c.Role {
	case "serve":
		return rootwatch.Serve(context.Background(), c.UID)
	case "clean":
		return rootwatch.Clean(c.UID)
	}
	ctx, cancel := context.WithTimeout(context.Background(), rootWatchWithin)
	defer cancel()
	return rootwatch.Register(ctx, c.UID, os.Stdin, os.Stdout)
}
