package modules

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"sort"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"volant/hostagent/modules/sandbox"
	"volant/internal/py/value"
)

// systemWide is a differ whose cases change the machine, in a sandbox.
func systemWide(t *testing.T, more ...string) *differ {
	t.Helper()
	box := sandbox.New(t, more...)
	d := newDiffer(t)
	d.box = box
	return d
}

// sandboxState lists what has changed since the last call of fresh.
func sandboxState(s *sandbox.Sandbox, t *testing.T) []string {
	t.Helper()
	var out []string
	for _, dir := range s.Dirs {
		up := s.Upper(dir)
		err := filepath.WalkDir(up, func(path string, e os.DirEntry, err error) error {
			if err != nil || path == up {
				return ignoreMissing(err)
			}
			line, err := sandboxLine(dir+strings.TrimPrefix(path, up), path)
			if line != "" {
				out = append(out, line)
			}
			return err
		})
		must(t, err)
	}
	sort.Strings(out)
	return out
}

// ignoredState are files that no two runs leave alike.
var ignoredState = regexp.MustCompile(`^/var/(log|cache|tmp|lib/rpm|lib/dnf)(/|$)|^/var/lib$|^/usr/lib/sysimage/|^/etc/\.pwd\.lock|^/etc/ld\.so\.cache`)

func sandboxLine(name, path string) (string, error) {
	if ignoredState.MatchString(name) {
		return "", nil
	}
	name = volatileText.ReplaceAllString(name, ".PID.TIME~")
	var st syscall.Stat_t
	if err := syscall.Lstat(path, &st); err != nil {
		return "", err
	}
	line := fmt.Sprintf("%s %o %d:%d", name, st.Mode, st.Uid, st.Gid) + labelOf(path)
	switch st.Mode & syscall.S_IFMT {
	case syscall.S_IFCHR:
		return name + " is gone", nil
	case syscall.S_IFDIR:
		return line, nil
	case syscall.S_IFLNK:
		to, err := os.Readlink(path)
		return line + " -> " + to, err
	}
	b, err := os.ReadFile(path)
	text := volatileDate.ReplaceAllString(string(b), "DATE")
	if name == "/etc/shadow" { // on one side of midnight or the other
		text = shadowChanged.ReplaceAllStringFunc(text, func(field string) string {
			today := time.Now().Unix() / 86400
			if n, _ := strconv.ParseInt(strings.Trim(field, ":"), 10, 64); n == today || n == today-1 {
				return ":TODAY:"
			}
			return field
		})
	}
	if strings.HasPrefix(name, "/var/spool/cron") {
		text = cronStamp.ReplaceAllString(text, "# (NAME installed on DATE)")
	}
	return line + " " + value.Repr(text), err
}

var (
	volatileDate  = regexp.MustCompile(`\d{4}-\d\d-\d\d \d\d:\d\d:\d\d`)
	shadowChanged = regexp.MustCompile(`:\d{5,}:`)
	cronStamp     = regexp.MustCompile(`# \(.*installed on .*\)`)
)
