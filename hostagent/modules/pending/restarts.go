package pending

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/hostagent/dbus"
	"volant/hostagent/modules/services"
	"volant/internal/updates"
)

// Restarts says what brings the outdated services of a host up to date.
type Restarts struct {
	// Units can be restarted.
	Units []string
	// Manual are units whose restart would repeat a job, or stop them for good.
	Manual []string
	// Leftovers may stay outdated: their restart would affect an exempt unit, or their old process
	// is a job or a session.
	Leftovers []string
	// Systemd says that PID 1 is outdated, and UserManagers has the IDs of the users whose service
	// managers are. They can execute themselves again.
	Systemd      bool
	UserManagers []uint32
	// Reboot has the reasons to reboot.
	Reboot []string

	doubts doubts
}

// Restarts decides about each outdated service. exempt are the shell patterns of the units that
// must not be restarted.
func (h *Host) Restarts(ctx context.Context, exempt []string) Restarts {
	var r Restarts
	reasons, err := h.bootReasons(ctx)
	if err != nil {
		r.doubts.add(DoubtKernel, err.Error(), true)
	}
	for _, reason := range reasons {
		r.Reboot = append(r.Reboot, reason.text)
	}
	found := h.Services(ctx)
	if !found.Known {
		r.doubts.add(DoubtProcesses, found.Reason, true)
	}
	hasSystemd := firstFile("", "/run/systemd/system") != ""
	for _, service := range found.Outdated {
		var err error
		switch {
		case hasSystemd:
			err = h.decide(ctx, &r, service, exempt)
		case !strings.HasPrefix(service.Name, "volant"):
			err = errors.New("its service cannot be found without systemd")
		}
		if err != nil {
			r.doubts.add(DoubtProcesses, fmt.Sprintf("%s is outdated, but %v", service.Name, err), true)
		}
	}
	return r
}

// decide adds an outdated service to r.
func (h *Host) decide(ctx context.Context, r *Restarts, service updates.Service, exempt []string) error {
	name := service.Name
	isExempt := func(name string) bool { return matchesAny(exempt, name, strings.TrimSuffix(name, ".service")) }
	user, ofUser := strings.CutPrefix(name, "user@")
	uid, notManager := strconv.ParseUint(strings.TrimSuffix(user, ".service"), 10, 32)
	switch {
	case filepath.Ext(name) != ".service":
		r.Systemd = true
	case slices.Contains(unrestartable, name):
		r.Reboot = append(r.Reboot, name+" cannot be restarted")
	case ofUser && notManager == nil:
		r.UserManagers = append(r.UserManagers, uint32(uid))
	case ofUser && isExempt(name):
		r.Leftovers = append(r.Leftovers, name)
	case ofUser:
		r.Manual = append(r.Manual, name)
	default:
		affected, err := affectedUnits(name)
		if err != nil {
			return fmt.Errorf("systemd does not describe it: %w", err)
		}
		switch self := affected[0]; {
		case slices.ContainsFunc(affected, func(u unit) bool { return slices.ContainsFunc(u.names(), isExempt) }), self.isJob():
			r.Leftovers = append(r.Leftovers, name)
		case service.NeedsReboot:
			r.Reboot = append(r.Reboot, name+" cannot be restarted")
		case !self.canRestart(name, service.File), slices.ContainsFunc(affected, unit.isLocalScript):
			r.Manual = append(r.Manual, name)
		case h.isOutdatedSinceStart(ctx, name, self):
			r.Units = append(r.Units, name)
		default:
			r.Leftovers = append(r.Leftovers, name)
		}
	}
	return nil
}

// unit has the properties of a unit.
type unit struct{ dbus.Properties }

func (u unit) text(name string) string { return services.PlainText(u.Properties[name]) }

// number returns an unsigned property, or 0.
func (u unit) number(name string) uint64 {
	_, raw, _ := strings.Cut(u.Properties[name], ":")
	var padded [8]byte
	copy(padded[:], raw)
	return binary.LittleEndian.Uint64(padded[:])
}

// names returns its names, and those of the units that it is a part of.
func (u unit) names() []string { return append(u.Strings("Names"), u.Strings("PartOf")...) }

// affectedUnits returns a unit, followed by the active units that restart with it.
func affectedUnits(name string) ([]unit, error) {
	var affected []unit
	for queue, i := []string{name}, 0; i < len(queue) && i < updates.MaxServices; i++ {
		properties, err := dbus.Unit(queue[i])
		if err != nil {
			return nil, err
		}
		u := unit{properties}
		if state := u.text("ActiveState"); i > 0 && (state == "inactive" || state == "failed") {
			continue
		}
		affected = append(affected, u)
		for _, relation := range []string{"RequiredBy", "RequisiteOf", "BoundBy", "ConsistsOf"} {
			queue = append(queue, slices.DeleteFunc(u.Strings(relation), func(other string) bool { return slices.Contains(queue, other) })...)
		}
	}
	return affected, nil
}

// isJob reports whether a restart would abort the unit's work and run it again, as with a backup
// that a timer has started.
func (u unit) isJob() bool {
	hasKind := func(property string, suffixes ...string) bool {
		return slices.ContainsFunc(u.Strings(property), func(name string) bool { return slices.Contains(suffixes, filepath.Ext(name)) })
	}
	isPermanent := u.text("Restart") == "always" || hasKind("WantedBy", ".target")
	isTriggered := hasKind("TriggeredBy", ".timer", ".path") && !isPermanent
	isRunningOnce := u.text("Type") == "oneshot" && u.text("ActiveState") == "activating"
	return isTriggered || isRunningOnce || u.Properties["Transient"] == dbusTrue
}

// isLocalScript reports whether a restart would run the administrator's script a second time. That
// of a package is meant to run again.
func (u unit) isLocalScript() bool {
	return u.text("Type") == "oneshot" && isBelow(u.text("FragmentPath"), []string{"/etc/", "/usr/local/"})
}

// canRestart reports whether the unit is a running service that still has its unit file and its
// program. replaced is a file that it runs.
func (u unit) canRestart(name, replaced string) bool {
	isScript := u.text("Type") == "oneshot" || name == "rc-local.service"
	runs := u.number("MainPID") != 0 || u.text("SubState") == "running"
	lacksProgram := strings.Contains(u.Properties["ExecStart"], replaced) && firstFile("", replaced) == ""
	state, err := dbus.FileState(name) // it fails without a file
	return !isScript && runs && !lacksProgram && err == nil && !strings.HasPrefix(state, "masked")
}

// isOutdatedSinceStart reports whether a unit has an outdated process that is not older than its
// start. An older one has outlived a restart, like a job of cron, so another would not help.
func (h *Host) isOutdatedSinceStart(ctx context.Context, name string, u unit) bool {
	since, hasMain := startTicks(fmt.Sprint("/proc/", u.number("MainPID")))
	if !hasMain { // as with an init script
		since = int64(u.number("InactiveExitTimestampMonotonic")) / (time.Second.Microseconds() / ticksPerSecond)
	}
	entries, _ := os.ReadDir("/proc") // outdatedServices has just read it
	return slices.ContainsFunc(entries, func(entry os.DirEntry) bool {
		dir := "/proc/" + entry.Name()
		if service, _ := serviceName(dir, true); service != name { // also if it is no process, or has ended
			return false
		}
		started, _ := startTicks(dir)
		file, _ := h.replacedFile(ctx, dir)
		return started >= since && file != ""
	})
}
