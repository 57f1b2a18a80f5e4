package facts

import (
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"volant/internal/py/value"
)

const selinuxConfig = "/etc/selinux/config"

// selinux reports what libselinux would, from the same files.
func selinux(r *run) (*value.Dict, error) {
	mount := selinuxMount()
	enabled := mount != "" && exists(selinuxConfig)
	// Without Python, a missing library is no reason to hide that SELinux is on.
	library := hasLibselinux()
	state := value.DictOf("status", "disabled")
	switch {
	case enabled && (library || r.host.NoPython):
		state = selinuxState(mount, selinuxConfig)
	case !library:
		state.Set("status", "Missing selinux Python library")
	}
	return value.DictOf("selinux_python_present", library, "selinux", state), nil
}

func hasLibselinux() bool {
	for _, dir := range []string{"/usr/lib64", "/usr/lib/x86_64-linux-gnu", "/usr/lib/aarch64-linux-gnu", "/lib64", "/lib/*", "/usr/lib/*", "/lib", "/usr/lib"} {
		if found, _ := filepath.Glob(dir + "/libselinux.so.1"); len(found) > 0 {
			return true
		}
	}
	return false
}

// selinuxMount returns where selinuxfs is mounted. A read-only mount, as in containers, does not count.
func selinuxMount() string {
	for _, dir := range []string{"/sys/fs/selinux", "/selinux"} {
		var fs unix.Statfs_t
		if unix.Statfs(dir, &fs) == nil && uint32(fs.Type) == unix.SELINUX_MAGIC && fs.Flags&unix.ST_RDONLY == 0 { //nolint:gosec // magic numbers have 32 bits
			return dir
		}
	}
	return ""
}

// selinuxState describes an enabled SELinux. In the configuration, the first valid mode and the last type count.
func selinuxState(mount, config string) *value.Dict {
	version, err := strconv.ParseInt(read(mount+"/policyvers", ""), 10, 32)
	if err != nil {
		version = -1
	}
	mode := "disabled" // also if the policy does not allow reading it
	switch read(mount+"/enforce", "") {
	case "0":
		mode = "permissive"
	case "1":
		mode = "enforcing"
	}
	configured, policy := "unknown", "targeted"
	for line := range strings.Lines(readAll(config)) {
		if v, ok := strings.CutPrefix(line, "SELINUX="); ok && configured == "unknown" {
			for _, m := range []string{"enforcing", "permissive", "disabled"} {
				if strings.HasPrefix(strings.ToLower(strings.TrimSpace(v)), m) {
					configured = m
				}
			}
		}
		if k, v, ok := strings.Cut(strings.TrimSpace(line), "="); ok && strings.EqualFold(k, "SELINUXTYPE") {
			policy = strings.TrimSpace(v)
		}
	}
	return value.DictOf("status", "enabled", "policyvers", version, "config_mode", configured, "mode", mode, "type", policy)
}
