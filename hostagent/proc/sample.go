package proc

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/internal/stopwatch"
)

// maxSampleDepth bounds the generations of processes that Sample looks through.
const maxSampleDepth = 8

// Sample charges time to the programs that a shell or a Python module waits for, until stop is
// called. It reads /proc at intervals, which the processes do not notice. The interval is a
// fiftieth of the time so far, between 1 and 20 ms, so short programs may be missed.
// launching says that the process has yet to start the interpreter of a module.
func Sample(w *stopwatch.Watch, pid int, launching bool) (stop func()) {
	if w == nil {
		return func() {}
	}
	if _, err := os.Stat("/proc/thread-self/children"); err != nil {
		w.Explain("includes its programs: the kernel does not list child processes")
		return func() {}
	}
	quit, done := make(chan struct{}), make(chan struct{})
	go func() { // ends with stop
		defer close(done)
		var span stopwatch.Span
		var current process
		defer func() { span.End() }()
		for begin := time.Now(); ; {
			select {
			case <-quit:
				return
			case <-time.After(min(max(time.Since(begin)/50, time.Millisecond), 20*time.Millisecond)):
			}
			p, module := foregroundProgram(strconv.Itoa(pid), "", 0, launching)
			if launching = launching && !module; launching {
				p = wrapper
			}
			if p != current {
				span.End()
				current = p
				if p == wrapper {
					span = w.Begin(stopwatch.HostPython, "shell or wrapper")
				} else if p.name != "" {
					span = w.Begin(stopwatch.Program, p.name)
				}
			}
		}
	}()
	return func() {
		close(quit)
		<-done
	}
}

// process is a running program; the zero value is none.
type process struct{ pid, name string }

// wrapper stands for whatever runs before the interpreter of a module.
var wrapper = process{pid: "wrapper"}

// IsShell reports whether a program name is that of a shell.
func IsShell(name string) bool {
	return slices.Contains([]string{"sh", "bash", "dash", "ash", "ksh", "zsh"}, name)
}

// foregroundProgram returns the first program at or below a process that is neither a shell nor the
// interpreter of a module. parent is the command line of the process above. While launching, it looks
// only for that interpreter, and module reports whether it found one.
func foregroundProgram(pid, parent string, depth int, launching bool) (p process, module bool) {
	dir := "/proc/" + pid
	stat, _ := os.ReadFile(dir + "/stat") // the process may have ended
	first, last := strings.IndexByte(string(stat), '('), strings.LastIndex(string(stat), ") ")
	if first < 0 || last < first || last+2 >= len(stat) || stat[last+2] == 'Z' {
		return process{}, false
	}
	self := process{pid, string(stat[first+1 : last])}
	b, _ := os.ReadFile(dir + "/cmdline")
	line := string(b)
	if line == "" { // it is starting a program, or exiting
		return process{}, false
	}
	module = isModule(self.name, line)
	if !launching && !module && !IsShell(self.name) && line != parent { // a fork has its parent's command line
		return self, false
	}
	if depth >= maxSampleDepth || module && launching {
		return process{}, module
	}
	threads, _ := os.ReadDir(dir + "/task")
	for _, thread := range threads {
		children, _ := os.ReadFile(dir + "/task/" + thread.Name() + "/children")
		for child := range strings.FieldsSeq(string(children)) {
			if p, below := foregroundProgram(child, line, depth+1, launching); p.name != "" || below {
				return p, module || below
			}
		}
	}
	if !launching && depth > 0 && IsShell(self.name) && line != parent {
		return self, false
	}
	return process{}, module
}

// isModule reports whether a process is Python that runs a module: one that reads its code from a
// descriptor, as a module that respawns itself does too, or a child of a warm server.
func isModule(name, line string) bool {
	if !strings.Contains(name, "python") && !strings.HasPrefix(name, "pypy") {
		return false
	}
	return strings.Contains(line, "/python/server.py\x00") || strings.Contains(line, "/AnsiballZ_") ||
		slices.ContainsFunc([]string{"-", "--", "/dev/fd/3"}, func(arg string) bool { return strings.HasSuffix(line, "\x00"+arg+"\x00") })
}
