package observe

import (
	"os"
	"strconv"
	"strings"
)

// maxSampled bounds the threads in one sample.
const maxSampled = 200

// activity is what the descendants of this process have done so far. Those that have been waited
// for count for their parents.
type activity struct {
	writes, written int64 // system calls, and their bytes
	ran             int64 // nanoseconds, of those that still exist
	threads         int
	program         bool // one started in the window
}

// sampleActivity fails while a descendant runs, because it may be in the middle of a change.
func sampleActivity(since int64) (activity, bool) {
	var a, again activity
	self := os.Getpid()
	ok := a.add(self, true, since) && again.add(self, true, since)
	return a, ok && a == again
}

func readText(path string) (string, bool) {
	b, err := os.ReadFile(path)
	return string(b), err == nil && len(b) > 0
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
		children, err := os.ReadFile(at + "/children")
		if err != nil {
			return false
		}
		for word := range strings.FieldsSeq(string(children)) {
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
	return ok && err == nil && ran > 0 && p.state == "S" && a.threads <= maxSampled
}

func (a *activity) addWrites(dir string, sign int64) bool {
	text, ok := readText(dir + "/io")
	for line := range strings.Lines(text) {
		name, number, _ := strings.Cut(strings.TrimSpace(line), ": ")
		switch n, _ := strconv.ParseInt(number, 10, 64); name {
		case "syscw":
			a.writes += sign * n
		case "wchar":
			a.written += sign * n
		}
	}
	return ok
}
