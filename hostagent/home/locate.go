package home

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"volant/internal/agenthome"
)

const locateTimeout = 20 * time.Second

// locate returns this host's agent home in the home directory dir. It may not exist yet.
func locate(dir string) (string, error) {
	home, err := runLocate(`home_in "$1"`, dir)
	if err == nil && home == "" {
		err = fmt.Errorf("the file system of %s is not usable for an agent", dir)
	}
	return home, err
}

// identify returns this host's ID for an agent home, and whether the home belongs to this host.
func identify(home string) (id string, owned bool, err error) {
	out, err := runLocate(`identify "$1"; if owns "$1"; then echo "$host_id owned"; else echo "$host_id"; fi`, home)
	id, owned = strings.CutSuffix(out, " owned")
	return id, owned, err
}

// fingerprint returns what identifies this host after a rename, or "" if nothing does.
func fingerprint(home string) string {
	out, _ := runLocate(`identify "$1"; fingerprint`, home)
	return out
}

func runLocate(command, dir string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), locateTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "/bin/sh", "-c", agenthome.Script+command, "sh", dir)
	cmd.WaitDelay = time.Second
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("finding this host's agent home in %s: %w", dir, err)
	}
	return strings.TrimSuffix(string(out), "\n"), nil
}
