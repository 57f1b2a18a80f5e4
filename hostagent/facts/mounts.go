package facts

import (
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

var (
	octal  = lazyregexp.New(`\\[0-9]{3}`)
	udevID = lazyregexp.New(`ID_FS_UUID=(.*)\n`)
)

func unescape(s string) string {
	if !strings.Contains(s, `\`) {
		return s
	}
	return octal.ReplaceAllStringFunc(s, func(m string) string {
		n, err := strconv.ParseUint(m[1:], 8, 32)
		if err != nil {
			return m
		}
		return string(rune(n))
	})
}

// mounts describes mounted file systems that have a device. Each is asked on
// its own, so that one that hangs delays only its own answer.
func mounts(r *run) (*value.Dict, error) {
	source := "/etc/mtab"
	if !exists(source) {
		source = "/proc/mounts"
	}
	binds := bindMounts()
	type mount struct {
		info *value.Dict
		size chan *value.Dict
	}
	var order []string
	all := map[string]*mount{}
	for _, line := range lines(source) {
		f := strings.Fields(line)
		if len(f) < 6 {
			continue
		}
		for i := range f {
			f[i] = unescape(f[i])
		}
		device, point, kind, options := f[0], f[1], f[2], f[3]
		if !strings.HasPrefix(device, "/") && !strings.HasPrefix(device, `\`) && !strings.Contains(device, ":/") || kind == "none" {
			continue
		}
		if binds[point] && !strings.Contains(options, `bind"`) {
			options += ",bind"
		}
		dump, _ := strconv.ParseInt(f[4], 10, 64)
		pass, _ := strconv.ParseInt(f[5], 10, 64)
		if all[point] == nil {
			order = append(order, point)
		}
		m := &mount{
			info: value.DictOf("mount", point, "device", device, "fstype", kind, "options", options, "dump", dump, "passno", pass),
			size: make(chan *value.Dict, 1),
		}
		all[point] = m
		// A statfs of a dead server cannot be interrupted: its goroutine ends
		// when the kernel lets it, and the facts do not wait for it.
		if overdue.Load() >= maxOverdue {
			m.size = nil
			continue
		}
		go func() {
			late := time.AfterFunc(overdueAfter, func() { overdue.Add(1) })
			m.size <- mountSize(point)
			if !late.Stop() {
				overdue.Add(-1)
			}
		}()
	}
	devices := make([]string, len(order))
	for i, point := range order {
		devices[i], _ = all[point].info.Str("device")
	}
	state := uuidState("/run/udev/data", devices)
	uuids := r.diskUUIDs(state)
	list := &value.List{Items: make([]any, 0, len(order))}
	deadline := time.NewTimer(r.req.Timeout)
	defer deadline.Stop()
	over := false
	for _, point := range order {
		m := all[point]
		device, _ := m.info.Str("device")
		var size *value.Dict
		if m.size != nil && !over {
			select {
			case size = <-m.size:
			case <-deadline.C:
				over = true
			case <-r.ctx.Done():
				return nil, r.ctx.Err()
			}
		} else if m.size != nil {
			select {
			case size = <-m.size:
			default:
			}
		}
		if size == nil {
			r.warn("Timeout exceeded when getting mount info for %s", point)
			m.info.Set("note", "Could not get extra information due to timeout")
		} else {
			m.info.Update(size)
			uuid, ok := uuids[device]
			if !ok {
				uuid = r.udevUUID(state, device)
			}
			m.info.Set("uuid", uuid)
		}
		list.Items = append(list.Items, m.info)
	}
	return value.DictOf("mounts", list), nil
}

const (
	overdueAfter = 500 * time.Millisecond
	maxOverdue   = 64 // from then on no file system is asked
)

// overdue counts the calls that have waited for a file system for long, over all gatherings.
var overdue atomic.Int64

// Blocked reports whether an earlier gathering still waits for a file system. Each further one
// would leave another thread behind.
func Blocked() bool { return overdue.Load() > 0 }

func mountSize(point string) *value.Dict {
	var st unix.Statfs_t
	if err := unix.Statfs(point, &st); err != nil {
		return value.NewDict(0)
	}
	n := func(v uint64) int64 { return int64(v) }
	fragment := int64(st.Frsize)
	if fragment == 0 {
		fragment = int64(st.Bsize)
	}
	return value.DictOf(
		"size_total", fragment*n(st.Blocks), "size_available", fragment*n(st.Bavail),
		"block_size", int64(st.Bsize), "block_total", n(st.Blocks), "block_available", n(st.Bavail),
		"block_used", n(st.Blocks)-n(st.Bavail),
		"inode_total", n(st.Files), "inode_available", n(st.Ffree), "inode_used", n(st.Files)-n(st.Ffree))
}

// bindMounts are the mount points that show a part of a file system, what
// findmnt writes as SOURCE[PART]. ansible-core takes the second word of a line for
// that, so it finds none where one of the paths has a space.
func bindMounts() map[string]bool {
	out := map[string]bool{}
	for _, line := range lines("/proc/self/mountinfo") {
		f := strings.Fields(line)
		if len(f) > 4 && f[3] != "/" && !strings.ContainsAny(unescape(f[3]+f[4]), " \t\n") {
			out[unescape(f[4])] = true
		}
	}
	return out
}

// uuidState is what the UUIDs of mounted devices depend on. lsblk takes them from udev's
// database, whose entries are replaced by renaming. It reads a device that has no entry
// there, and then the state is unknown.
func uuidState(database string, devices []string) string {
	state := deviceState()
	if state == "" {
		return ""
	}
	for _, device := range devices {
		var st unix.Stat_t
		if !strings.HasPrefix(device, "/dev/") || unix.Stat(device, &st) != nil {
			continue
		}
		number := uint64(st.Rdev) //nolint:unconvert // it has 32 bits on some machines
		entry := fmt.Sprintf("%s/b%d:%d", database, unix.Major(number), unix.Minor(number))
		if !exists(entry) {
			return ""
		}
		state += device + stamp([]string{entry})
	}
	return state
}

// diskUUIDs maps device paths to file system UUIDs as lsblk lists them.
func (r *run) diskUUIDs(state string) map[string]string {
	out := map[string]string{}
	lsblk := r.tool("lsblk")
	if lsblk == "" {
		return out
	}
	text, ok := r.cachedCommand(state, lsblk, "--list", "--noheadings", "--paths", "--output", "NAME,UUID", "--exclude", "2")
	if !ok {
		return out
	}
	for _, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		i := strings.LastIndexAny(line, " \t")
		if i < 0 {
			continue
		}
		name := strings.TrimSpace(line[:i])
		if _, had := out[name]; !had {
			out[name] = line[i+1:]
		}
	}
	return out
}

func (r *run) udevUUID(state, device string) string {
	udevadm := r.tool("udevadm")
	if udevadm == "" {
		return "N/A"
	}
	out, ok := r.cachedCommand(state, udevadm, "info", "--query", "property", "--name", device)
	if m := udevID.FindStringSubmatch(out); ok && m != nil {
		return m[1]
	}
	return "N/A"
}
