package agentmain

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"os"
	"time"

	"volant/hostagent/become"
	"volant/hostagent/home"
	"volant/hostagent/lockout"
	"volant/hostagent/proc"
	"volant/wire"
)

// lockoutWithin bounds one request, in case its controller is gone.
const lockoutWithin = 2 * time.Minute

type lockoutCmd struct {
	homeFlag
	Role  string `arg:"" enum:"call,serve,guard,store" help:"call, serve, guard or store."`
	Guard string `arg:"" optional:"" help:"The ID of the guard."`
}

// Run implements the command: one of the processes of package lockout.
func (c *lockoutCmd) Run() error {
	switch c.Role {
	case "guard":
		return lockout.Guard(context.Background(), c.Guard, slog.New(slog.NewTextHandler(os.Stderr, nil)))
	case "store":
		return lockout.ServeStore(context.Background(), os.Stdin, os.Stdout)
	}
	ctx, cancel := context.WithTimeout(context.Background(), lockoutWithin)
	defer cancel()
	var r wire.LockoutRequest
	if err := json.NewDecoder(io.LimitReader(os.Stdin, wire.MaxLockoutMessage)).Decode(&r); err != nil {
		return fmt.Errorf("reading the request: %w", err)
	}
	if c.Role == "serve" {
		return json.NewEncoder(os.Stdout).Encode(lockout.Serve(ctx, r))
	}
	exe, err := proc.Executable()
	if err != nil {
		return fmt.Errorf("locating the executable: %w", err)
	}
	r.Connection = os.Getenv("SSH_CONNECTION")
	fmt.Println() // ends what a login script has printed
	return json.NewEncoder(os.Stdout).Encode(lockout.Call(ctx, become.Config{Binary: exe, Dir: c.Home}, r))
}

// purgeGuards removes the guards along with the undo data that they need.
func purgeGuards(keepUndo bool) error {
	if keepUndo {
		return nil
	}
	return lockout.Purge(home.OtherRootAgents())
}
