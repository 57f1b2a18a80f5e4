package observe

import (
	"os"
	"strconv"
	"strings"

	"volant/internal/fileio"
)

// maxSampled bounds the threads in one sample.
const maxSampled = 200

const maxProcFile = 1 << 20 // bytes

// activity is what the descendants of this process have done so far. Those that have been waited
// for count for their parents.
type activity struct {
	writes, written int64 // system calls, and their bytes
	ran             int64 // nanoseconds, of those that still exist
	threads         int
	program         bool // one started in the window
	awake           bool // one runs, and may be in the middle of a change
}

// sampleActivity fails if descendants write or exit meanwhile.
func sampleActivity(since int64) (activity, bool) {
	var a, again activity
	self := os.Getpid()
	ok := a.add(self, true, since) && again.add(self, true, since)
	a.awake = a.awake || a != again
	return a, ok && a.writes == again.writes && a.written == again.written
}

// busy reports whether the process of the span's sub-task runs, so that a sample would find it awake.
func (s *span) busy() bool {
	pid := s.window.process.Load()
	if pid == 0 || s.ended.Load() {
		return false
	}
	p, ok := readProcess("/proc/" + strconv.FormatInt(pid, 10))
	return ok && p.state == "R"
}

// readText reads a file of /proc with four system calls; os.ReadFile takes ten.
func readText(path string) (string, bool) {
	var text strings.Builder
	err := fileio.CopyFile(&text, path, maxProcFile)
	return text.String(), err == nil
}

func (a *activity) add(pid int, self bool, since int64) bool {
	dir := "/proc/" + strconv.Itoa(pid)
	threads, err := os.ReadDir(dir + "/task")
	if err != nil {
		return false
	}
	for _, thread := range threads {
		at := dir + "/task/" + thread.Name()
		if self && !a.addWrites(at, -1) || !self && !a.addThread(at, since) {
			return false
		}
		children, ok := readText(at + "/children")
		if !ok {
			return false
		}
		for word := range strings.FieldsSeq(children) {
			if child, err := strconv.Atoi(word); err != nil || !a.add(child, false, since) {
				return false
			}
		}
	}
	return a.addWrites(dir, 1) // last, so that a child that has just been waited for is not missed
}

func (a *activity) addThread(dir string, since int64) bool {
	p, ok := readProcess(dir)
	text, _ := readText(dir + "/schedstat")
	first, _, _ := strings.Cut(text, " ")
	ran, err := strconv.ParseInt(first, 10, 64)
	a.ran, a.threads, a.program = a.ran+ran, a.threads+1, a.program || p.start >= since/int64(clockTick)
	a.awake = a.awake || ran == 0 || p.state != "S"
	return ok && err == nil && a.threads <= maxSampled
}

func (a *activity) addWrites(dir string, sign int64) bool {
	text, ok := readText(dir + "/io")
	for line := range strings.Lines(text) {
		name, number, _ := strings.Cut(strings.TrimSpace(line), ": ")
		n, _ := strconv.ParseInt(number, 10, 64)
		switch name {
		case "syscw":
			a.writes += sign * n
		case "wchar":
			a.written += sign * n
		}
	}
	return ok && text != ""
}
