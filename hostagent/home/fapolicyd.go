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

// FapolicydRuns reports whether fapolicyd decides which programs may run.
func FapolicydRuns() bool {
	_, err := os.Stat("/run/fapolicyd.pid")
	return err == nil
}

// CheckFapolicyd fails if fapolicyd does not let the agent start its own program. Its usual rules let
// root's shell start any program, but that agent could start no worker for become.
func CheckFapolicyd(ctx context.Context) error {
	if !FapolicydRuns() {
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
