package pending

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"volant/internal/lazyregexp"
)

const (
	// ticksPerSecond is the unit of the times in /proc/PID/stat.
	ticksPerSecond = 100
	// startField is the index of the start time among the fields that follow the process name.
	startField = 19
)

var interpreter = lazyregexp.New(`^((platform-)?python|perl|ruby|node|php|java)[0-9.]*$`)

// optionWithValue matches an interpreter and an option whose value is the next argument.
var optionWithValue = lazyregexp.New(`(python[0-9.]* -[WX]|perl[0-9.]* -I|ruby[0-9.]* -[Ir]|node (-r|--require|--import)|php[0-9.]* -[cd]|java --add-[a-z]+)$`)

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

// scriptOf returns the absolute path of the script of the process in dir, or "" if it has none.
func scriptOf(dir string) string {
	command, err := readHead(dir + "/cmdline")
	args := strings.Split(command, "\x00")
	if err != nil || !interpreter.MatchString(filepath.Base(args[0])) {
		return ""
	}
	script := firstOperand(args)
	if script == "" || filepath.IsAbs(script) {
		return script
	}
	workingDir, err := os.Readlink(dir + "/cwd")
	if err != nil {
		return ""
	}
	return filepath.Join(workingDir, script)
}

// firstOperand returns the argument after the options in the command line of an interpreter. It
// returns "" if the interpreter runs a module or its standard input.
func firstOperand(args []string) string {
	for i := 1; i < len(args); i++ {
		switch arg := args[i]; {
		case arg == "-m", arg == "-":
			return ""
		case optionWithValue.MatchString(args[0] + " " + arg):
			i++
		case !strings.HasPrefix(arg, "-"):
			return arg
		}
	}
	return ""
}

// startTime returns when the process in dir started, in seconds since 1970.
func startTime(dir string) (seconds int64, known bool) {
	process, err := readHead(dir + "/stat")
	fields := strings.Fields(process[strings.LastIndex(process, ")")+1:])
	if err != nil || len(fields) <= startField {
		return 0, false
	}
	system, err := readHead(filepath.Dir(dir) + "/stat")
	if err != nil {
		return 0, false
	}
	_, boot, _ := strings.Cut(system, "\nbtime ")
	boot, _, _ = strings.Cut(boot, "\n")
	booted, bootErr := strconv.ParseInt(boot, 10, 64)
	ticks, err := strconv.ParseInt(fields[startField], 10, 64)
	return booted + ticks/ticksPerSecond, err == nil && bootErr == nil
}
