package unchanged

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"volant/hostagent/modules/native"
	"volant/internal/py/value"
)

type limitsArgs struct {
	Domain  string `arg:"domain,required"`
	Type    string `arg:"limit_type,required,choices=soft|hard|-"`
	Item    string `arg:"limit_item,required,choices=core|data|fsize|memlock|nofile|rss|stack|cpu|nproc|as|maxlogins|maxsyslogins|priority|locks|sigpending|msgqueue|nice|rtprio|chroot"`
	Value   string `arg:"value,required"`
	UseMax  bool   `arg:"use_max,default=no"`
	UseMin  bool   `arg:"use_min,default=no"`
	Backup  bool   `arg:"backup,default=no"`
	Dest    string `arg:"dest,default=/etc/security/limits.conf"`
	Comment string `arg:"comment,default="`
}

// pamLimits confirms that a file has a limit. The Python module replaces the file with a copy even
// then.
func pamLimits(_ context.Context, c *native.Call, a *limitsArgs) (native.Result, error) {
	wanted, valid := parseLimit(a.Item, a.Value)
	switch {
	case a.Backup: // most versions make one without a change
		return nil, native.HandBack("backup is set")
	case !valid || (a.UseMax && a.UseMin):
		return nil, native.HandBack("the arguments may be invalid")
	}
	text, err := readASCII(c, a.Dest)
	if err != nil {
		return nil, err
	}
	if !equalsItsCopy(c.AbsPath(a.Dest)) {
		return nil, native.HandBack("replacing %s would change it or fail", a.Dest)
	}

	found := ""
	for line := range strings.Lines(text) {
		setting, _, _ := strings.Cut(line, "#")
		fields := strings.Fields(setting)
		if len(fields) != 4 {
			continue
		}
		present, valid := parseLimit(fields[2], fields[3])
		if !valid {
			return nil, native.HandBack("%s may have an invalid limit", a.Dest)
		}
		if fields[0] != a.Domain || fields[1] != a.Type || fields[2] != a.Item {
			continue
		}
		if kept := fields[3] == a.Value || (a.UseMax && present > wanted) || (a.UseMin && present < wanted); !kept {
			return nil, errChange
		}
		found = line
	}
	if found == "" {
		return nil, errChange
	}
	return value.DictOf("changed", false, "msg", found, "diff", value.DictOf("before", text, "after", text)), nil
}

// parseLimit returns a limit as a number that orders it. valid is also false for unusual spellings,
// such as 007.
func parseLimit(item, text string) (n int64, valid bool) {
	const unlimited = 1 << 62
	isPriority := item == "nice" || item == "priority"
	switch text {
	case "-1": // use_max and use_min take it for no limit, even in a priority
		return unlimited, true
	case "unlimited", "infinity":
		return unlimited, !isPriority
	}
	n, err := strconv.ParseInt(text, 10, 64)
	switch {
	case err != nil || strconv.FormatInt(n, 10) != text:
		return 0, false
	case isPriority:
		return n, n >= -20 && n <= 19
	}
	return n, n >= 0 && n < unlimited
}

// equalsItsCopy reports whether replacing a file with a copy would succeed, and change only its
// inode and times. It would not for a link, or for a file that is mounted into a container.
func equalsItsCopy(path string) bool {
	var file unix.Stat_t
	if unix.Lstat(path, &file) != nil {
		return false
	}
	alone := file.Mode&unix.S_IFMT == unix.S_IFREG && file.Nlink == 1 && !isMountPoint(path)
	owned := os.Geteuid() == 0 || (int(file.Uid) == os.Geteuid() && int(file.Gid) == os.Getegid())
	return alone && owned && unix.Access(path, unix.W_OK) == nil && unix.Access(filepath.Dir(path), unix.W_OK) == nil
}

// isMountPoint reports false where the kernel is older than 5.8.
func isMountPoint(path string) bool {
	var st unix.Statx_t
	return unix.Statx(unix.AT_FDCWD, path, 0, 0, &st) == nil && st.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0
}
