package pending

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// ticksPerSecond is the unit of the times in /proc/PID/stat.
	ticksPerSecond = 100
	// startField is the index of the start time among the fields that follow the process name.
	startField = 19
)

var interpreter = regexp.MustCompile(`^((platform-)?python|perl|ruby|node|php|java)[0-9.]*$`)

// replacedScript returns the script or JAR file of the process in dir if that file was created
// after the process started. Interpreters do not map these files as code.
func replacedScript(dir string) string {
	script := scriptOf(dir)
	if script == "" || isBelow(script, temporaryDirs) {
		return ""
	}
	var file unix.Statx_t
	if err := unix.Statx(unix.AT_FDCWD, dir+"/root"+script, 0, unix.STATX_TYPE|unix.STATX_BTIME, &file); err != nil {
		return ""
	}
	started, known := startTime(dir)
	if !known || file.Mode&unix.S_IFMT != unix.S_IFREG {
		return ""
	}
	// The start time is rounded down twice. No restart would be later than a time in the future.
	if created := file.Btime.Sec; created > started+1 && created <= time.Now().Unix() {
		return script
	}
	return ""
}

// scriptOf returns the first operand of an interpreter if it is an absolute path, or else "".
func scriptOf(dir string) string {
	command, err := readHead(dir + "/cmdline")
	args := strings.Split(command, "\x00")
	if err != nil || !interpreter.MatchString(filepath.Base(args[0])) {
		return ""
	}
	operands := slices.DeleteFunc(args[1:], func(arg string) bool { return strings.HasPrefix(arg, "-") })
	if len(operands) == 0 || !filepath.IsAbs(operands[0]) {
		return ""
	}
	return operands[0]
}

// startTime returns when the process in dir started, in seconds since 1970.
func startTime(dir string) (seconds int64, known bool) {
	process, err := readHead(dir + "/stat")
	fields := strings.Fields(process[strings.LastIndex(process, ")")+1:])
	if err != nil || len(fields) <= startField {
		return 0, false
	}
	system, err := os.ReadFile(filepath.Dir(dir) + "/stat")
	if err != nil {
		return 0, false
	}
	_, boot, _ := strings.Cut(string(system), "\nbtime ")
	boot, _, _ = strings.Cut(boot, "\n")
	booted, bootErr := strconv.ParseInt(boot, 10, 64)
	ticks, err := strconv.ParseInt(fields[startField], 10, 64)
	return booted + ticks/ticksPerSecond, err == nil && bootErr == nil
}
