package ssh

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// The sizes of what is transferred, in bytes. The compressed agent has more.
const (
	agentSize = 6_000_000
	fileSize  = 1_000_000
)

// runLimited runs a command at a rate at which size bytes take half as long again as seconds. It
// reports false if a task timed out.
func runLimited(l *harness.Lab, size, seconds int, args ...string) bool {
	l.T.Helper()
	want := time.Duration(seconds) * 1500 * time.Millisecond
	rate := fmt.Sprintf("%dkB", size/int(want.Milliseconds()))

	begin := time.Now()
	out, code := l.RunEnv(append(l.Env, "VOLANT_MAX_TRANSFER_RATE="+rate), 2*time.Minute, "volant", append(args, "-i", l.Inventory(), "all")...)
	took := time.Since(begin)
	if code != 0 && strings.Contains(out, "Timed out after") {
		return false
	}

	l.Want(out, code, 0)
	if took < want {
		l.T.Errorf("%s at %s took %s, want at least %s", args, rate, took, want)
	}
	return true
}

// outlastsTimeout reports whether a module succeeds although its transfer takes longer than the
// task's timeout, which must not count the time spent waiting for the limit.
func outlastsTimeout(l *harness.Lab, size, seconds int, module, args string) bool {
	l.T.Helper()
	return runLimited(l, size, seconds, "adhoc", "--task-timeout", strconv.Itoa(seconds), "-m", module, "-a", args)
}

// TestTransferRate measures real transfers. Each would take a fraction of its time without the
// limit.
func TestTransferRate(t *testing.T) {
	for name, command := range map[string][]string{"transient": {"adhoc", "-m", "ping", "-e", "volant_agent=transient"}, "upgrade": {"agent", "upgrade"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if !runLimited(harness.NewLab(t, "process", "1"), agentSize, 2, command...) {
				t.Error("expected no timeout")
			}
		})
	}
	for name, setting := range map[string]string{"direct": "VOLANT_KEEP_CONNECTIONS=no", "kept ssh": "VOLANT_AGENT_LISTEN=none"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var l *harness.Lab
			harness.WithEnoughTime(t, "the installation of two agents", func(seconds int) bool {
				l = harness.NewLab(t, "process", "2")
				l.Env = append(l.Env, setting)
				return outlastsTimeout(l, 2*agentSize, seconds, "ping", "data=pong")
			})
			if name == "kept ssh" {
				testwait.Until(t, "pooled connections", func() bool { return runPooled(l, 0) })
			}

			const limitedSize = 2 * fileSize * 9 / 10 // the first bytes pass without waiting
			content := make([]byte, fileSize)
			onHost := filepath.Join(t.TempDir(), "{{inventory_hostname}}")
			var src, dir string
			harness.WithEnoughTime(t, "the copy", func(seconds int) bool {
				_, _ = rand.Read(content)
				src = l.File("src", string(content))
				return outlastsTimeout(l, limitedSize, seconds, "copy", "src="+src+" dest="+onHost)
			})
			harness.WithEnoughTime(t, "the fetch", func(seconds int) bool {
				dir = t.TempDir()
				return outlastsTimeout(l, limitedSize, seconds, "fetch", "flat=true src="+onHost+" dest="+dir+"/{{inventory_hostname}}.back")
			})
			for _, file := range []string{"h1.back", "h2.back"} {
				if got, err := os.ReadFile(filepath.Join(dir, file)); !bytes.Equal(got, content) {
					t.Errorf("%s has %d bytes (%v), want the file that was sent", file, len(got), err)
				}
			}

			l.Env = append(l.Env, "VOLANT_MAX_TRANSFER_RATE=1kB")
			out, code := l.Run(time.Minute, "volant", "adhoc", "-i", l.Inventory(), "--task-timeout", "1", "-a", "sleep 600", "all")
			l.Want(out, code, 2, "Timed out after 1 second")
			back := t.TempDir()
			out, code = l.Interrupted(func() bool { // the files would take half an hour
				begun, _ := os.ReadDir(back)
				return len(begun) > 0
			}, "adhoc", "-i", l.Inventory(), "-m", "fetch", "-a", "flat=true src="+src+" dest="+back+"/{{inventory_hostname}}", "all")
			if code != 99 || strings.Contains(out, "did not confirm") {
				t.Errorf("got exit code %d, want an interrupted run whose hosts have stopped:\n%s", code, out)
			}
		})
	}
	t.Run("invalid", func(t *testing.T) {
		t.Parallel()
		l := harness.ProjectWith(t, nil)
		for _, rate := range []string{"fast", "10", "-1MB", "1.5MB", "10Mbit", "16Mb"} {
			out, code := l.RunEnv(append(l.Env, "VOLANT_MAX_TRANSFER_RATE="+rate), time.Minute, "volant", "adhoc", "-m", "ping", "localhost")
			l.Want(out, code, 5, `max_transfer_rate is "`+rate+`"`)
		}
	})
}
