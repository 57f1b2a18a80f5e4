package proc

import (
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestIgnoreSignals: the process goes on, and what it starts ends by the signal,
// also where this process was itself started with the signal ignored.
func TestIgnoreSignals(t *testing.T) {
	const role = "VOLANT_TEST_CHILD"
	if os.Getenv(role) != "" {
		IgnoreSignals(syscall.SIGHUP, syscall.SIGINT, syscall.SIGPIPE)
		for _, s := range []syscall.Signal{syscall.SIGHUP, syscall.SIGINT, syscall.SIGPIPE} {
			if err := syscall.Kill(os.Getpid(), s); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(50 * time.Millisecond) // proves that the signals do not end this process
		out, err := exec.Command("grep", "SigIgn", "/proc/self/status").Output()
		if err != nil {
			t.Fatal(err)
		}
		const ours = 1<<(syscall.SIGHUP-1) | 1<<(syscall.SIGINT-1) | 1<<(syscall.SIGPIPE-1)
		ignored, err := strconv.ParseUint(strings.Fields(string(out))[1], 16, 64)
		if err != nil || ignored&ours != 0 { // make leaves one of the C library's ignored
			t.Errorf("a started program ignores signals: %s %v", out, err)
		}
		return
	}
	signal.Ignore(syscall.SIGHUP, syscall.SIGINT)
	defer signal.Reset(syscall.SIGHUP, syscall.SIGINT)
	cmd := exec.Command(os.Args[0], "-test.run=TestIgnoreSignals$")
	cmd.Env = append(os.Environ(), role+"=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
