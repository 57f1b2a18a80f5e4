package ssh

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// TestTransferRate measures real transfers. Each would take a fraction of its time without the limit.
func TestTransferRate(t *testing.T) {
	const size = 1_000_000
	content := make([]byte, size)
	_, _ = rand.Read(content)
	// limited runs a command with a limit at which it needs at least the time want.
	limited := func(l *harness.Lab, rate string, want time.Duration, args ...string) {
		l.T.Helper()
		begin := time.Now()
		out, code := l.RunEnv(append(l.Env, "VOLANT_MAX_TRANSFER_RATE="+rate), time.Minute, "volant", append(args, "-i", l.Inventory(), "all")...)
		l.Want(out, code, 0)
		l.T.Logf("%s at %s: %s", args, rate, time.Since(begin))
		if took := time.Since(begin); took < want {
			l.T.Errorf("%s at %s took %s, want at least %s", args, rate, took, want)
		}
	}
	// The compressed agent has more than 6 MB.
	for name, command := range map[string][]string{"transient": {"adhoc", "-m", "ping", "-e", "volant_agent=transient"}, "upgrade": {"agent", "upgrade"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			limited(harness.NewLab(t, "process", "1"), "2MB", 3*time.Second, command...)
		})
	}
	for name, setting := range map[string]string{"direct": "VOLANT_KEEP_CONNECTIONS=no", "kept ssh": "VOLANT_AGENT_LISTEN=none"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := harness.NewLab(t, "process", "2")
			l.Env = append(l.Env, setting)
			src, dir := l.File("src", string(content)), t.TempDir()
			limited(l, "4MB", 3*time.Second, "adhoc", "-m", "ping", "--task-timeout", "2")
			if name == "kept ssh" {
				testwait.Until(t, "pooled connections", func() bool { return runPooled(l, 0) })
			}
			limited(l, "600kB", 3*time.Second, "adhoc", "--task-timeout", "2", "-m", "copy", "-a", fmt.Sprintf("src=%s dest=%s/{{inventory_hostname}}", src, dir))
			limited(l, "600kB", 3*time.Second, "adhoc", "--task-timeout", "2", "-m", "fetch", "-a", fmt.Sprintf("src=%s/{{inventory_hostname}} dest=%[1]s/{{inventory_hostname}}.back flat=true", dir))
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
