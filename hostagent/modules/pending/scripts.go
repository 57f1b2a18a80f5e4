package pending

import (
	"errors"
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

// application matches the argument MODULE:OBJECT of a Python server such as gunicorn or uvicorn.
var application = lazyregexp.New(`^([A-Za-z_][A-Za-z0-9_.]*):[A-Za-z_]`)

// installedScript matches an operand that is evidently a path, even if the file is missing.
var installedScript = lazyregexp.New(`^/(usr|opt|srv)/[^ :]+[.](py|pl|rb|js|php|jar)$`)

// replacedScript returns a script, module or JAR file of the process in dir that was created or
// removed after the process started. Interpreters do not map these files as code.
func replacedScript(dir string, args []string) string {
	if script := removedScript(dir, args); script != "" {
		return script
	}
	for _, script := range append(scriptsOf(dir, args), applicationFiles(dir, args)...) {
		if !isBelow(script, temporaryDirs) && isNewerThanProcess(dir, script) {
			return script
		}
		if module := replacedImport(dir, args[0], script); module != "" {
			return module
		}
	}
	return ""
}

// removedScript returns the main script of the process in dir if it no longer exists, as after an
// upgrade to another versioned directory. A process that has changed its root cannot tell.
func removedScript(dir string, args []string) string {
	option, script := firstOperand(args)
	if isClassPathOption(option) || !installedScript.MatchString(script) {
		return ""
	}
	root, _ := os.Readlink(dir + "/root") // empty if the process has ended
	if _, err := os.Stat(dir + "/root" + script); root == "/" && errors.Is(err, os.ErrNotExist) {
		return script
	}
	return ""
}

func isClassPathOption(option string) bool {
	return option == "-cp" || option == "-classpath" || option == "--class-path"
}

// applicationFiles returns the code that the Python, PSGI or Rack server in dir was told to load.
func applicationFiles(dir string, args []string) (files []string) {
	for _, arg := range args {
		if match := application.FindStringSubmatch(arg); match != nil && strings.Contains(args[0], "python") {
			files = append(files, moduleFiles(dir, args[0], match[1], "__init__.py")...)
		}
		if suffix := filepath.Ext(arg); suffix == ".psgi" || suffix == ".ru" {
			files = append(files, absolutePath(dir, arg))
		}
	}
	return files
}

func isNewerThanProcess(dir, path string) bool {
	var file unix.Statx_t
	if err := unix.Statx(unix.AT_FDCWD, dir+"/root"+path, 0, unix.STATX_TYPE|unix.STATX_BTIME, &file); err != nil {
		return false
	}
	started, known := startTime(dir)
	if !known || file.Mode&unix.S_IFMT != unix.S_IFREG {
		return false
	}
	// The start time is rounded down twice. No restart would be later than a time in the future.
	created := file.Btime.Sec
	return created > started+1 && created <= time.Now().Unix()
}

// scriptsOf returns the absolute paths of the code named by the command line of the process in dir.
func scriptsOf(dir string, args []string) []string {
	switch option, operand := firstOperand(args); {
	case operand == "":
		return nil
	case option == "-m":
		return moduleFiles(dir, args[0], operand, "__main__.py")
	case isClassPathOption(option):
		return classPathFiles(dir, operand)
	default:
		return []string{absolutePath(dir, operand)}
	}
}

// firstOperand returns the argument after the options in the command line of an interpreter, and
// the one before it. Both are empty if the interpreter runs its standard input.
func firstOperand(args []string) (previous, operand string) {
	for i := 1; i < len(args) && args[i] != "-"; i++ {
		switch arg := args[i]; {
		case optionWithValue.MatchString(args[0] + " " + arg):
			i++
		case !strings.HasPrefix(arg, "-"):
			return args[i-1], arg
		}
	}
	return "", ""
}

// absolutePath resolves path in the working directory of the process in dir, or returns "".
func absolutePath(dir, path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	workingDir, err := os.Readlink(dir + "/cwd")
	if err != nil {
		return ""
	}
	return filepath.Join(workingDir, path)
}

// classPathFiles returns the entries of the Java class path of the process in dir.
func classPathFiles(dir, classPath string) (files []string) {
	for entry := range strings.SplitSeq(classPath, ":") {
		if strings.HasSuffix(entry, "*") {
			entry += ".jar"
		}
		matches, _ := filepath.Glob(dir + "/root" + absolutePath(dir, entry)) // then no match
		for _, match := range matches {
			files = append(files, strings.TrimPrefix(match, dir+"/root"))
		}
	}
	return files
}

// moduleFiles returns the file, if any, that the process in dir runs for a Python module.
// For a package, that is its file named entry.
func moduleFiles(dir, python, module, entry string) []string {
	for _, location := range pythonPath(dir, python) {
		base := absolutePath(dir, filepath.Join(location, strings.ReplaceAll(module, ".", "/")))
		for _, file := range []string{base + "/" + entry, base + ".py"} {
			if firstFile(dir+"/root", file) != "" {
				return []string{file}
			}
		}
	}
	return nil
}

// pythonPath returns the usual module directories of the process in dir, in search order. It does
// not ask the interpreter, because that would run a user's program as root.
func pythonPath(dir, python string) []string {
	locations := []string{"."}
	if environment, err := readHead(dir + "/environ"); err == nil {
		for variable := range strings.SplitSeq(environment, "\x00") {
			if value, found := strings.CutPrefix(variable, "PYTHONPATH="); found {
				locations = append(locations, filepath.SplitList(value)...)
			}
		}
	}
	program, err := os.Readlink(dir + "/exe")
	if err != nil {
		return locations
	}

	versioned := strings.TrimPrefix(filepath.Base(program), "platform-")
	prefixes := []string{"/usr/local", "/usr"}
	if own := filepath.Dir(filepath.Dir(python)); own != "/usr" { // such as a virtual environment
		prefixes = append([]string{own}, prefixes...)
	}
	for _, prefix := range prefixes {
		for _, lib := range []string{"lib64/" + versioned, "lib/" + versioned, "lib/python3"} {
			locations = append(locations, filepath.Join(prefix, lib, "site-packages"), filepath.Join(prefix, lib, "dist-packages"))
		}
	}
	return locations
}

// startTicks returns when the process in dir started, in ticks since the boot.
func startTicks(dir string) (ticks int64, known bool) {
	process, err := readHead(dir + "/stat")
	fields := strings.Fields(process[strings.LastIndex(process, ")")+1:])
	if err != nil || len(fields) <= startField {
		return 0, false
	}
	ticks, err = strconv.ParseInt(fields[startField], 10, 64)
	return ticks, err == nil
}

// startTime returns when the process in dir started, in seconds since 1970.
func startTime(dir string) (seconds int64, known bool) {
	ticks, known := startTicks(dir)
	system, err := readHead(filepath.Dir(dir) + "/stat")
	if !known || err != nil {
		return 0, false
	}
	_, boot, _ := strings.Cut(system, "\nbtime ")
	boot, _, _ = strings.Cut(boot, "\n")
	booted, err := strconv.ParseInt(boot, 10, 64)
	return booted + ticks/ticksPerSecond, err == nil
}
