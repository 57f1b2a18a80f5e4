package system

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"volant/hostagent/proc"
	"volant/hostagent/undo/resource"
)

// HasProgram reports whether a system program is installed.
func HasProgram(name string) bool { return installed(name) }

// Generate runs commands that write files for all users to read, whatever the agent's umask is.
func Generate(ctx context.Context, commands [][]string) error {
	for _, argv := range commands {
		if err := act(ctx, proc.WithUmask(0o022, argv)...); err != nil {
			return fmt.Errorf("running %s: %w", argv[0], err)
		}
	}
	return nil
}

// NetworkProfiles are the prefixes of the files with the connection profiles of NetworkManager.
var NetworkProfiles = []string{"/etc/NetworkManager/system-connections/", "/etc/sysconfig/network-scripts/ifcfg-"}

// LoadProfiles makes NetworkManager read the profiles that an undo has restored or removed. It
// applies none, and ends no active connection, since the host may be reached through it.
func LoadProfiles(ctx context.Context, restored, removed []string, check bool) error {
	state, _, err := serviceState(ctx, "NetworkManager")
	if err != nil {
		return err
	}
	if state != running || !installed("nmcli") {
		return resource.ErrNotRunning
	}
	out, err := query(ctx, "nmcli", "--escape", "no", "--get-values", "FILENAME", "connection", "show", "--active")
	if err != nil {
		return err
	}
	active := slices.DeleteFunc(lines(out), func(file string) bool { return !slices.Contains(removed, file) })

	switch {
	case check:
	case len(active) == 0:
		err = act(ctx, "nmcli", "connection", "reload")
	case len(restored) > 0:
		err = act(ctx, append([]string{"nmcli", "connection", "load"}, restored...)...)
	}
	if err != nil || len(active) == 0 {
		return err
	}
	return notReversed("the connection of %s stays active until `nmcli connection reload`", strings.Join(active, ", "))
}

// FileRestored stops systemd-timedated if it has cached the file. It would report the run's time
// zone for as long as it gets requests. The next request starts it again.
func FileRestored(ctx context.Context, file string) {
	cached := file == "/etc/localtime" || file == "/etc/adjtime"
	if cached && systemdRuns() {
		_ = act(ctx, control("systemd-timedated", "stop")...) // it may not be installed
	}
}
