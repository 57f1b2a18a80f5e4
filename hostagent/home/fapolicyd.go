package home

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"

	"volant/hostagent/proc"
)

// CheckFapolicyd fails if fapolicyd does not let the agent start its own program. Its usual rules let
// root's shell start any program, but that agent could start no worker for become.
func CheckFapolicyd(ctx context.Context) error {
	if _, err := os.Stat("/run/fapolicyd.pid"); err != nil {
		return nil
	}
	exe, err := proc.Executable()
	if err == nil {
		err = exec.CommandContext(ctx, exe, "version", "--short").Run()
	}
	if errors.Is(err, syscall.EPERM) {
		return fmt.Errorf("refused by fapolicyd: %w", err)
	}
	return nil
}
