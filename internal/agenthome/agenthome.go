// Package agenthome finds a host's agent home in a home directory that hosts may share. The
// rules are a shell program, because the controller needs them before an agent is installed.
package agenthome

import (
	"context"
	_ "embed"
	"fmt"
	"os/exec"
	"strings"
	"time"
)

// Script defines the shell function home_in, which prints the agent home in a home directory.
//
//go:embed locate.sh
var Script string

const (
	// Local is the ID of the host that has the directory on its own disk.
	Local = "local"
	// TransientPrefix begins the name of a transient agent's directory.
	TransientPrefix = "volant-run-"

	timeout = 20 * time.Second
)

// In returns this host's agent home in the home directory dir. It may not exist yet.
func In(dir string) (string, error) {
	home, err := run(`home_in "$1"`, dir)
	if err == nil && home == "" {
		err = fmt.Errorf("the file system of %s cannot hold an agent", dir)
	}
	return home, err
}

// Identify returns this host's ID for an agent home, and whether the home belongs to this host.
func Identify(home string) (id string, owned bool, err error) {
	out, err := run(`identify "$1"; if owns "$1"; then echo "$host_id owned"; else echo "$host_id"; fi`, home)
	id, owned = strings.CutSuffix(out, " owned")
	return id, owned, err
}

func run(command, dir string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "/bin/sh", "-c", Script+command, "sh", dir)
	cmd.WaitDelay = time.Second
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("finding this host's agent home in %s: %w", dir, err)
	}
	return strings.TrimSuffix(string(out), "\n"), nil
}
