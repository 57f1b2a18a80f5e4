package secrets

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// Kubernetes gives files modes that would expose them on an ordinary machine. This file recognizes
// the two cases in which no other user can read them anyway.

// inSecretVolume reports whether an open file is in a volume that the kubelet has filled for this
// pod. Such a volume is read-only, and has its files in a directory whose name starts with two
// dots. path has no links.
func inSecretVolume(f *os.File, path string, st *syscall.Stat_t) bool {
	const readOnly = 1 // ST_RDONLY
	var volume unix.Statfs_t
	if unix.Fstatfs(int(f.Fd()), &volume) != nil || volume.Flags&readOnly == 0 { //nolint:gosec // a descriptor
		return false
	}
	// The files of a projected volume may belong to the pod's user.
	if st.Uid != 0 && int(st.Uid) != os.Geteuid() {
		return false
	}
	for dir := filepath.Dir(path); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		current, err := os.Readlink(filepath.Join(filepath.Dir(dir), "..data"))
		if err == nil && current == filepath.Base(dir) && strings.HasPrefix(current, "..") {
			return true
		}
	}
	// With subPath, the file itself is mounted, and only the mount table shows its directory.
	table, _ := os.ReadFile("/proc/self/mountinfo") // without it, the file is refused
	source := ""
	for line := range strings.Lines(string(table)) {
		if fields := strings.Fields(line); len(fields) > 4 && fields[4] == path {
			source = fields[3]
		}
	}
	return strings.Contains(source, "/..")
}

// hasFSGroup reports whether a file is in a volume with the pod's fsGroup, and only the server's
// user has that group. At each start of the pod, the kubelet gives the group access to all files,
// and makes all directories setgid. path has no links.
func hasFSGroup(path string, st *syscall.Stat_t) bool {
	dir, err := os.Stat(filepath.Dir(path))
	if err != nil || dir.Mode()&fs.ModeSetgid == 0 {
		return false
	}
	owner, ok := dir.Sys().(*syscall.Stat_t)
	if !ok || owner.Gid != st.Gid || hasACL(path) {
		return false
	}
	return !hasOtherMembers("/etc", st.Gid, st.Uid)
}

// hasACL reports whether the group permissions of a file's mode may stand for other users.
func hasACL(path string) bool {
	size, err := unix.Getxattr(path, "system.posix_acl_access", nil)
	return err == nil && size > 0
}

// hasOtherMembers reports whether a group may have members other than root and the owner of a file,
// according to the account files in etc.
func hasOtherMembers(etc string, gid, owner uint32) bool {
	if usesDirectoryService(etc) {
		return true
	}
	users, usersErr := entries(filepath.Join(etc, "passwd"))
	groups, groupsErr := entries(filepath.Join(etc, "group"))
	if usersErr != nil || groupsErr != nil {
		return true
	}
	group := strconv.FormatUint(uint64(gid), 10)
	var members []string
	for _, g := range groups {
		if g[2] == group {
			members = append(members, strings.Split(g[3], ",")...)
		}
	}
	trusted := []string{"0", strconv.FormatUint(uint64(owner), 10), strconv.Itoa(os.Geteuid())}
	for _, user := range users {
		isMember := user[3] == group || slices.Contains(members, user[0])
		if isMember && !slices.Contains(trusted, user[2]) {
			return true
		}
	}
	return false
}

// usesDirectoryService reports whether accounts may come from a source such as LDAP. The container
// image uses extrausers for its own user.
func usesDirectoryService(etc string) bool {
	text, _ := os.ReadFile(filepath.Join(etc, "nsswitch.conf")) // without it, only files are used
	for line := range strings.Lines(string(text)) {
		line, _, _ = strings.Cut(line, "#")
		database, sources, _ := strings.Cut(line, ":")
		if !slices.Contains([]string{"passwd", "group", "initgroups"}, strings.TrimSpace(database)) {
			continue
		}
		for source := range strings.FieldsSeq(sources) {
			isAction := strings.HasPrefix(source, "[")
			if !isAction && !slices.Contains([]string{"files", "systemd", "extrausers"}, source) {
				return true
			}
		}
	}
	return false
}

// entries returns the lines of passwd or group, each with at least four fields.
func entries(path string) ([][]string, error) {
	text, err := os.ReadFile(path)
	var list [][]string
	for line := range strings.Lines(string(text)) {
		if fields := strings.Split(strings.TrimSpace(line), ":"); len(fields) >= 4 {
			list = append(list, fields)
		}
	}
	return list, err
}
