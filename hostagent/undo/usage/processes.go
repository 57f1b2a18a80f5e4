// Package usage finds evidence on the host of how files are used: the processes that have them
// open, the services whose configuration names them, and the links and mounts that lead to them.
// It only reads, and never accesses a remote file system.
package usage

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"volant/hostagent/proc"
)

// maxDescriptors bounds the open files that are examined of one process.
const maxDescriptors = 4096

// maxStatus bounds what is read of a file in /proc.
const maxStatus = 16 << 10

// Process is a process of this host, as far as the current user may see it.
type Process struct {
	PID int
	UID uint32
	// Unit is its systemd service, such as "nginx.service", or "".
	Unit string
	// Session says that it belongs to a user's login session.
	Session bool
	// Terminal says that it reads from a terminal, as the shell of a person does.
	Terminal bool
	Program  string
	Args     []string
	Dir      string   // the working directory
	Writes   []string // the files that it has open for writing
	// Unlinked are the former names of deleted or replaced files that it has open for writing.
	Unlinked []string
}

// Processes returns the other processes, without those of containers.
func Processes() (all []Process) {
	for pid, args := range proc.Commands("/proc") {
		if pid != os.Getpid() && proc.Shares(pid, "/etc") {
			all = append(all, readProcess(pid, args))
		}
	}
	return all
}

// readProcess leaves out what it cannot read, since the process may end or belong to another user.
func readProcess(pid int, args []string) Process {
	dir := "/proc/" + strconv.Itoa(pid)
	p := Process{PID: pid, Args: args}
	p.Program, _ = os.Readlink(dir + "/exe")
	p.Dir, _ = os.Readlink(dir + "/cwd")

	status := Head(dir+"/status", maxStatus)
	_, ids, _ := strings.Cut(string(status), "\nUid:\t")
	realID, _, _ := strings.Cut(ids, "\t")
	uid, _ := strconv.ParseUint(realID, 10, 32)
	p.UID = uint32(uid)

	cgroups := Head(dir+"/cgroup", maxStatus)
	p.Unit = unitOf(string(cgroups))
	p.Session = strings.Contains(string(cgroups), "/user.slice/") && p.Unit == ""

	input, _ := os.Readlink(dir + "/fd/0")
	p.Terminal = strings.HasPrefix(input, "/dev/pts/") || strings.HasPrefix(input, "/dev/tty")

	descriptors, _ := list(dir+"/fd", maxDescriptors)
	for _, fd := range descriptors {
		name := dir + "/fd/" + fd.Name()
		file, _ := os.Readlink(name)
		if !filepath.IsAbs(file) {
			continue
		}
		if link := Stat(name); link == nil || link.Mode&0o200 == 0 {
			continue
		}

		if former, deleted := strings.CutSuffix(file, " (deleted)"); deleted {
			p.Unlinked = append(p.Unlinked, former)
		} else {
			p.Writes = append(p.Writes, file)
		}
	}
	return p
}

// unitOf returns the innermost service in the text of /proc/PID/cgroup, other than a user's
// manager.
func unitOf(cgroups string) (unit string) {
	for element := range strings.FieldsFuncSeq(cgroups, func(r rune) bool { return r == '/' || r == '\n' }) {
		if strings.HasSuffix(element, ".service") && !strings.HasPrefix(element, "user@") {
			unit = element
		}
	}
	return unit
}
