package home

import (
	"context"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/hostagent/proc"
	"volant/hostagent/unitfile"
)

// lostLingering reports whether systemd will stop a unit of this kind after the last logout.
func lostLingering(kind string) bool { return kind == unitUser && unitfile.LingeringOff() }

// cannotLinger reports whether the unit is installed, but lingering was disabled since and cannot
// be enabled again.
func (u *unit) cannotLinger(ctx context.Context) bool {
	_, err := os.Stat(u.file)
	return err == nil && lostLingering(u.kind) && u.linger(ctx) != nil
}

// canMoveTo reports whether lingering was enabled after the agent started without the unit u.
// Both may be nil.
func (s *Serving) canMoveTo(u *unit) bool {
	if s == nil || u == nil {
		return false
	}
	return s.Unit == "" && u.kind == unitUser && s.LingeringOff && !unitfile.LingeringOff()
}

// releaseLingering disables the lingering that the agent has enabled, unless something else
// depends on it by now: systemd would stop all of the user's services after the last logout.
func (u *unit) releaseLingering(ctx context.Context) {
	marker, err := os.Stat(u.home.Path("lingers"))
	if err != nil || u.kind != unitUser {
		return
	}

	enabled, _ := filepath.Glob(filepath.Join(filepath.Dir(u.file), "*.wants", "*"))
	otherUnits := slices.ContainsFunc(enabled, func(link string) bool {
		return !strings.HasPrefix(filepath.Base(link), "volant-agent")
	})
	if !otherUnits && !lingeringEnabledAfter(marker.ModTime()) && !u.managerRunsOthers() {
		// The default is the session's owner, who may be another login that removes this user.
		_ = u.run(ctx, "loginctl", "disable-linger", fmt.Sprint(uint32(os.Getuid())))
	}
}

// lingeringEnabledAfter relies on logind, which touches its file even if the user already lingers.
func lingeringEnabledAfter(t time.Time) bool {
	me, err := user.Current()
	if err != nil {
		return false
	}
	st, err := os.Stat(filepath.Join(unitfile.LingerDir, me.Username))
	return err == nil && st.ModTime().After(t)
}

// managerRunsOthers reports whether the user's service manager has processes besides the agent's.
// They include daemons that tasks have started, which stay in the agent's control group.
func (u *unit) managerRunsOthers() bool {
	own := u.home.processes()
	own = append(own, descendants(own)...)
	for pid := range proc.Commands("/proc") {
		cgroup, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
		isOwn := pid == os.Getpid() || slices.ContainsFunc(own, func(p process) bool { return p.pid == pid })
		if !isOwn && needsLingering(string(cgroup), os.Getuid()) {
			return true
		}
	}
	return false
}

// needsLingering reports whether a process in cgroup ends with the service manager of uid, and is
// neither that manager nor its bus.
func needsLingering(cgroup string, uid int) bool {
	_, below, managed := strings.Cut(cgroup, fmt.Sprintf("/user@%d.service/", uint32(uid)))
	below, _, _ = strings.Cut(below, "\n")
	return managed && !slices.Contains([]string{"init.scope", "dbus.service", "dbus-broker.service"}, filepath.Base(below))
}
