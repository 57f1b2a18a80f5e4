package system

import (
	"context"
	"encoding/json"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/proc"
	"volant/hostagent/undo/resource"
)

const (
	// logoutTime is how long the processes of a login that has ended may take to exit.
	logoutTime = 5 * time.Second
	// clockTick is the unit of the times in /proc/PID/stat.
	clockTick = 10 * time.Millisecond
	// maxAncestors bounds the parents that are examined of one process.
	maxAncestors = 32
)

// statFields returns the name of a process, and the fields of its stat file that follow the name.
func statFields(pid string) (name string, fields []string) {
	raw, _ := os.ReadFile("/proc/" + pid + "/stat") // the process may have ended
	text := string(raw)
	start, end := strings.IndexByte(text, '('), strings.LastIndexByte(text, ')')
	if start < 0 || end < start {
		return "", nil
	}
	return text[start+1 : end], strings.Fields(text[end+1:])
}

// LastReload returns the latest time at which a service may have reloaded, or the zero time. The
// journal has the reloads through systemd. After a signal, many servers replace their workers.
func LastReload(ctx context.Context, name string) (at time.Time) {
	const startField = 19
	argv := []string{"journalctl", "--quiet", "--boot", "--lines=1", "--output=json", "JOB_TYPE=reload", "UNIT=" + UnitFileName(name)}
	var last struct {
		Micros int64 `json:"__REALTIME_TIMESTAMP,string"`
	}
	if out, err := query(ctx, argv...); err == nil && json.Unmarshal([]byte(out), &last) == nil {
		at = time.UnixMicro(last.Micros)
	}

	var uptime unix.Timespec
	if unix.ClockGettime(unix.CLOCK_BOOTTIME, &uptime) != nil {
		return at
	}
	boot := time.Now().Add(-time.Duration(uptime.Nano()))
	for pid := range proc.PIDs("/proc") {
		_, fields := statFields(strconv.Itoa(pid))
		if len(fields) <= startField || ownerOfProcess("/proc/"+strconv.Itoa(pid)).Name != name {
			continue
		}
		ticks, _ := strconv.ParseInt(fields[startField], 10, 64) // then it started with the host
		if started := boot.Add(time.Duration(ticks+1) * clockTick); started.After(at) {
			at = started
		}
	}
	return at
}

// startedByAgent reports whether a process is an agent or a worker, or descends from one.
func startedByAgent(pid string) bool {
	for range maxAncestors {
		name, fields := statFields(pid)
		if len(fields) < 2 || strings.HasPrefix(name, "volant") {
			return len(fields) >= 2
		}
		if pid = fields[1]; pid == "1" {
			break
		}
	}
	return false
}

// LastingProcess returns a process that will prevent the removal of a user, or 0. ends reports
// whether the undo ends the processes of a service; the name is "" for those of no unit. The
// removal itself ends those of agents, and the user's systemd unless that lingers.
func LastingProcess(ctx context.Context, name string, user resource.State, ends func(service string) bool) int {
	uid := IdentityOf(user).UID
	if extra, err := decode[userExtra](user.Extra); err != nil || extra.SharedID || uid == "" {
		return 0
	}

	_, err := os.Stat("/var/lib/systemd/linger/" + name)
	lingers := err == nil
	lasts := func(pid int) bool {
		owner := ownerOfProcess("/proc/" + strconv.Itoa(pid))
		if owner.Unmanaged {
			owner.Name = ""
		}
		ofManager := owner.Name == "user@"+uid && !lingers
		ofAgent := strings.HasPrefix(owner.Name, "volant") || startedByAgent(strconv.Itoa(pid))
		return !ofManager && !ofAgent && !ends(owner.Name)
	}
	return afterLogout(ctx, func() int { return findProcess(uid, lasts) })
}

// afterLogout returns the process that find returns. It gives those of a login time to exit.
func afterLogout(ctx context.Context, find func() int) int {
	for end := time.Now().Add(logoutTime); ; time.Sleep(100 * time.Millisecond) {
		pid := find()
		groups, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/cgroup")
		mayExit := err != nil || strings.Contains(string(groups), "/user.slice/")
		if pid == 0 || !mayExit || ctx.Err() != nil || time.Now().After(end) {
			return pid
		}
	}
}
