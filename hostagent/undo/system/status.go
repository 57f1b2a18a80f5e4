package system

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/unitfile"
)

// Condition is what a service is doing. The zero value is that of one that is not installed.
type Condition uint8

// Conditions of a service. Undo journals store their numbers.
const (
	ServiceAbsent   Condition = iota // or masked
	ServiceStopped                   // or it exited with 0
	ServiceFailed                    // it ended with an error
	ServiceChanging                  // it is starting or stopping
	ServiceCrashed                   // it waits for its automatic restart
	ServiceUp
)

// ServiceStatus is a service, socket, timer or path unit as it is now.
type ServiceStatus struct {
	Name      string // as in a change
	Aliases   []string
	Condition Condition
	// OnDemand says that it is started when it is needed, and may exit when it is idle.
	OnDemand bool
	// Temporary says that it is expected to end, as a job, a timer's service or a session is.
	Temporary bool
	// Unmanaged says that it is a process, which nothing can start again.
	Unmanaged bool
	Ports     []Port // see AddPorts

	Unit Unit `cbor:"-"`
}

// Unit is what systemd knows of a service besides its condition.
type Unit struct {
	Invocation string // identifies its last start
	Restarts   int    // automatic ones since it was started
	Started    time.Time
	Ended      time.Time // when it last went down, unless a reload of systemd caused that
	Failed     bool      // also if it is masked or has no file
	Resident   bool      // it has a process that keeps running
	CanReload  bool
	Static     bool // it cannot be enabled
	File       string
	User       string
	// Settings has its command lines, environment, directory and drop-in files.
	Settings string
	// Listen has the addresses of a socket unit, such as "[::]:80 (Stream)".
	Listen string
	// Follows are the units whose stop is meant to stop it too.
	Follows []string
	// Needs are the units without which systemd stops it.
	Needs []string
	// Conflicts are the units whose start stops it.
	Conflicts []string
	// Supervised says that it is transient, but that systemd starts it again when it crashes.
	Supervised bool
	// Finished says that its program has exited with 0, and that its unit is not that of a daemon:
	// it does not fork, announce that it is ready, or reload.
	Finished bool

	Changed time.Time // when its state last changed, as it also does in a reload
	Queued  bool      // systemd has a job for it, such as its start during a boot
	Clean   bool      // its last start has not ended with an error
	Oneshot bool      // it runs a command once
	// Emptied says that it forks and counts as active, but has no process left.
	Emptied bool
	// Wanted says that another unit starts it, as a target does once it is enabled.
	Wanted bool
	// Generated says that a generator wrote its file, as one does for each init script.
	Generated bool
	// Background says that it only runs when the host is idle, as jobs do.
	Background bool
	// Permanent says that it is enabled, and on demand only because it has a name on D-Bus.
	Permanent bool
}

// StopsWith returns the units whose stop or restart systemd passes on to this one.
func (u *Unit) StopsWith() []string {
	return append(slices.DeleteFunc(slices.Clone(u.Follows), IsTrigger), u.Needs...)
}

// Up reports whether the service runs.
func (s *ServiceStatus) Up() bool { return s.Condition == ServiceUp }

// HasEnded reports whether the service is stopped or absent. One that has failed does not count.
func (s *ServiceStatus) HasEnded() bool {
	return s.Condition == ServiceStopped || s.Condition == ServiceAbsent
}

// Is reports whether the service has a name.
func (s *ServiceStatus) Is(name string) bool {
	return s.Name == name || slices.Contains(s.Aliases, name)
}

// OfUser reports whether a service belongs to the manager of this process's user.
func OfUser(name string) bool { return strings.HasPrefix(name, userScope) }

// IsTrigger reports whether a unit starts another one, and has no process of its own.
func IsTrigger(name string) bool {
	return slices.Contains([]string{".path", ".socket", ".timer"}, path.Ext(name))
}

// UnitFileName returns the name of a unit with its suffix and without its scope.
func UnitFileName(name string) string {
	name = strings.TrimPrefix(name, userScope)
	if IsTrigger(name) {
		return name
	}
	return name + ".service"
}

// IsScript reports whether a service is not a unit of systemd.
func IsScript(name string) bool { return control(name, "show")[0] != "systemctl" }

var settingProperties = []string{"ExecStart", "ExecStartPre", "Environment", "EnvironmentFiles", "WorkingDirectory", "DropInPaths"}

const statusProperties = "Id,Names,LoadState,ActiveState,SubState,Type,RemainAfterExit,Transient,TriggeredBy,BusName,StopWhenUnneeded," +
	"InvocationID,NRestarts,ActiveEnterTimestampMonotonic,ActiveExitTimestampMonotonic,CanReload,UnitFileState,FragmentPath,PartOf,Requires,BindsTo,User," +
	"Conflicts,ConflictedBy,Restart,ExecMainCode,Listen,StateChangeTimestampMonotonic,Job,Result," +
	"WantedBy,RequiredBy,BoundBy,UpheldBy,IOSchedulingClass"

// idleClass is IOPRIO_CLASS_IDLE, as a value of IOSchedulingClass.
const idleClass = "3"

// killedBySignal is CLD_KILLED, as a value of ExecMainCode.
const killedBySignal = "2"

// temporaryUnits are the prefixes of the units of sessions, and of the agent's own.
var temporaryUnits = []string{"user@", "user-runtime-dir@", "getty@", "serial-getty@", "console-getty", "container-getty@", "volant-agent", "volant-lockout"}

// ReadServices returns the named units, or else all services and triggers that systemd has loaded.
// user selects the manager of this process's user. Without that manager, there are none.
func ReadServices(ctx context.Context, user bool, names ...string) ([]ServiceStatus, error) {
	if len(names) == 0 {
		names = []string{"*.service", "*.socket", "*.timer", "*.path"}
	}
	return readServices(ctx, user, "--all", names)
}

// ReadActiveServices is ReadServices for the system's services and sockets that are up. It takes a
// fraction of the time, since systemd needs several milliseconds for each unit.
func ReadActiveServices(ctx context.Context) ([]ServiceStatus, error) {
	return readServices(ctx, false, "--state=active,reloading,refreshing", []string{"*.service", "*.socket"})
}

func readServices(ctx context.Context, user bool, selection string, names []string) ([]ServiceStatus, error) {
	if !systemdRuns() || (user && !userManagerRuns()) {
		return nil, nil
	}

	scope := "system"
	if user {
		scope = "user"
	}
	argv := []string{"systemctl", "--" + scope, "show", selection, "--no-pager"}
	argv = append(argv, "--property="+statusProperties+","+strings.Join(settingProperties, ","), "--")
	for _, name := range names {
		argv = append(argv, strings.TrimPrefix(name, userScope))
	}

	out, err := query(ctx, argv...)
	if err != nil {
		return nil, err
	}
	list := parseServices(out, scope)
	if user && unitfile.LingeringOff() {
		markSessionUnits(list)
	}
	return list, nil
}

// markSessionUnits marks the units that packages add to each login, such as the socket of
// gpg-agent. Without lingering they end at the user's last logout, which may come during an undo.
func markSessionUnits(list []ServiceStatus) {
	for i := range list {
		dir := path.Dir(list[i].Unit.File)
		if dir == "/usr/lib/systemd/user" || dir == "/lib/systemd/user" {
			list[i].Temporary = true
		}
	}
}

func userManagerRuns() bool {
	_, err := os.Stat(fmt.Sprintf("/run/user/%d/systemd/private", os.Geteuid()))
	return err == nil
}

func parseServices(out, scope string) (list []ServiceStatus) {
	for block := range strings.SplitSeq(out, "\n\n") {
		properties := map[string]string{}
		for _, line := range lines(block) {
			key, value, _ := strings.Cut(line, "=")
			properties[key] = strings.TrimSpace(properties[key] + " " + value)
		}
		if properties["Id"] != "" {
			list = append(list, statusOf(properties, scope))
		}
	}
	return list
}

func statusOf(p map[string]string, scope string) ServiceStatus {
	names := func(text string) (list []string) {
		for name := range strings.FieldsSeq(text) {
			list = append(list, scoped(name, scope))
		}
		return list
	}

	id := p["Id"]
	trigger := p["TriggeredBy"]
	job := p["Type"] == "oneshot" && p["RemainAfterExit"] != "yes"
	perConnection := strings.Contains(id, "@") && strings.HasSuffix(trigger, ".socket") && !strings.Contains(trigger, "@")
	session := slices.ContainsFunc(temporaryUnits, func(prefix string) bool { return strings.HasPrefix(id, prefix) })
	s := ServiceStatus{
		Name: scoped(id, scope), Aliases: names(p["Names"]), Condition: conditionOf(p),
		OnDemand:  trigger != "" || p["BusName"] != "" || p["StopWhenUnneeded"] == "yes",
		Temporary: job || perConnection || session || p["Transient"] == "yes" || strings.Contains(trigger, ".timer"),
		Unit: Unit{
			Invocation: p["InvocationID"], Started: wallTime(p["ActiveEnterTimestampMonotonic"]),
			Ended: wallTime(p["ActiveExitTimestampMonotonic"]), Failed: p["ActiveState"] == "failed",
			Resident:  p["SubState"] == "running" && path.Ext(id) == ".service",
			CanReload: p["CanReload"] == "yes", Static: p["UnitFileState"] == "static",
			User: p["User"], File: p["FragmentPath"], Follows: names(p["PartOf"] + " " + trigger), Needs: names(p["Requires"] + " " + p["BindsTo"]),
		},
	}

	restarts := p["Restart"] != "" && p["Restart"] != "no"
	s.Unit.Supervised = p["Transient"] == "yes" && restarts && !job && !session && trigger == ""
	daemon := s.Unit.CanReload || !slices.Contains([]string{"simple", "exec", "idle", "oneshot"}, p["Type"])
	s.Unit.Finished = s.Condition == ServiceStopped && !daemon && p["ExecMainCode"] != killedBySignal
	s.Unit.Changed = wallTime(p["StateChangeTimestampMonotonic"])
	s.Unit.Queued = p["Job"] != "" && p["Job"] != "0"
	s.Unit.Clean = p["Result"] == "success"
	s.Unit.Oneshot = p["Type"] == "oneshot"
	s.Unit.Emptied = p["Type"] == "forking" && p["SubState"] == "exited"
	s.Unit.Wanted = p["WantedBy"]+p["RequiredBy"]+p["BoundBy"]+p["UpheldBy"] != ""
	s.Unit.Generated = p["UnitFileState"] == "generated"
	s.Unit.Background = p["Type"] == "idle" || p["IOSchedulingClass"] == idleClass
	s.Unit.Permanent = p["UnitFileState"] == "enabled" && trigger == "" && p["StopWhenUnneeded"] != "yes"
	s.Unit.Listen = p["Listen"]
	s.Unit.Conflicts = names(p["Conflicts"] + " " + p["ConflictedBy"])
	s.Unit.Restarts, _ = strconv.Atoi(p["NRestarts"]) // older versions do not count
	for _, key := range settingProperties {
		s.Unit.Settings += p[key] + "\n"
	}
	return s
}

func conditionOf(p map[string]string) Condition {
	switch active := p["ActiveState"]; {
	case strings.Contains(p["SubState"], "auto-restart"):
		return ServiceCrashed
	case active == "active", active == "reloading", active == "refreshing":
		return ServiceUp
	case active == "activating", active == "deactivating":
		return ServiceChanging
	case p["LoadState"] == "not-found", p["LoadState"] == "masked":
		return ServiceAbsent
	case active == "failed":
		return ServiceFailed
	}
	return ServiceStopped
}

// wallTime converts microseconds of the monotonic clock. It returns the zero time for 0.
func wallTime(monotonic string) time.Time {
	micros, _ := strconv.ParseInt(monotonic, 10, 64)
	if micros == 0 {
		return time.Time{}
	}
	return time.Now().Add(time.Duration(micros)*time.Microsecond - Monotonic())
}

// Monotonic returns the clock of systemd's timestamps. Setting the time does not change it.
func Monotonic() time.Duration {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_MONOTONIC, &now) // every kernel has this clock
	return time.Duration(now.Nano())
}

// FailedUnits returns the system's failed units of all types, with their suffixes.
func FailedUnits(ctx context.Context) (names []string, err error) {
	if !systemdRuns() {
		return nil, nil
	}
	out, err := query(ctx, "systemctl", "list-units", "--plain", "--no-legend", "--no-pager", "--full", "--state=failed")
	for _, line := range lines(out) {
		if columns := strings.Fields(line); len(columns) > 0 {
			names = append(names, columns[0])
		}
	}
	return names, err
}

// ReadScript returns the status of a service for which IsScript is true.
func ReadScript(ctx context.Context, name string) ServiceStatus {
	state, _ := scriptState(ctx, name) // one that reports no status counts as absent
	conditions := map[string]Condition{running: ServiceUp, stopped: ServiceStopped}
	return ServiceStatus{Name: name, Condition: conditions[state]}
}

// LastJob returns the last thing that systemd was asked to do with a service, such as "stop", and
// when. It tells a service that was stopped from one that exited. verb is empty if it is unknown.
func LastJob(ctx context.Context, name string) (verb string, at time.Time) {
	argv := []string{"journalctl", "--quiet", "--boot", "--lines=1", "--output=json", "JOB_TYPE=start", "JOB_TYPE=stop"}
	out, err := query(ctx, append(argv, managerMessages(name)...)...)

	var last struct {
		Verb   string `json:"JOB_TYPE"`
		Micros int64  `json:"__REALTIME_TIMESTAMP,string"`
	}
	if err != nil || json.Unmarshal([]byte(out), &last) != nil {
		return "", time.Time{}
	}
	return last.Verb, time.UnixMicro(last.Micros)
}
