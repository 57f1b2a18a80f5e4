package ssh

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// TestKeptConnections: a later run uses the connection that the pool has kept, through SSH or
// not. That gives no access which a new connection would not have.
func TestKeptConnections(t *testing.T) {
	for name, setting := range map[string]string{"ssh": "VOLANT_AGENT_LISTEN=none", "udp": "VOLANT_KEEP_CONNECTIONS=5m"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := harness.NewLab(t, "process", "1")
			l.Env = append(l.Env, setting)
			key, err := os.ReadFile(filepath.Join(l.Dir, "keys", "id.pub"))
			if err != nil {
				t.Fatal(err)
			}
			authorize := func(text string) {
				t.Helper()
				out, code := l.Exec("h1", `mkdir -p ~/.ssh && echo '`+text+`' > ~/.ssh/authorized_keys`)
				l.Want(out, code, 0)
			}
			authorize(string(key))
			if runPooled(l, 0) {
				t.Error("the first run found a connection")
			}
			testwait.Until(t, "a pooled connection", func() bool { return runPooled(l, 0) })
			if runPooled(l, 0, "VOLANT_KEEP_CONNECTIONS=no") {
				t.Error("keep_connections = no used the pool")
			}
			if runPooled(l, 0, "VOLANT_FAST_PATHS=off") {
				t.Error("fast_paths = off used the pool")
			}
			if name == "ssh" && runPooled(l, 0, "ANSIBLE_SSH_EXTRA_ARGS=-o ConnectionAttempts=1") {
				t.Error("other options of ssh, which may lead to another host, used the same connection")
			}
			authorize("# nobody")
			runPooled(l, 4)
			authorize(string(key))
			testwait.Until(t, "a pooled connection", func() bool { return runPooled(l, 0) })

			out, code := l.Run(time.Minute, "volant", "agent", "uninstall", "-i", l.Inventory(), "all")
			l.Want(out, code, 0)
			testwait.Until(t, "the end of the pool", func() bool {
				sockets, _ := filepath.Glob(filepath.Join(l.Home, "state", "pool*.sock"))
				return len(sockets) == 0
			})
		})
	}
}

// runPooled pings the hosts, and reports whether the run had its only connection from the pool.
func runPooled(l *harness.Lab, wantCode int, env ...string) bool {
	l.T.Helper()
	return ranPooled(l, l.Inventory(), wantCode, env...)
}

// ranPooled is runPooled for any inventory.
func ranPooled(l *harness.Lab, inventory string, wantCode int, env ...string) bool {
	l.T.Helper()
	file := filepath.Join(l.Home, "run.prom")
	out, code := l.RunEnv(append(append(l.Env, env...), "VOLANT_METRICS_FILE="+file), time.Minute, "volant", "adhoc", "-i", inventory, "-m", "ping", "all")
	l.Want(out, code, wantCode)
	text, err := os.ReadFile(file)
	if err != nil {
		l.T.Fatal(err)
	}
	var ways []string
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "volant_run_connects{") && !strings.HasSuffix(line, " 0\n") {
			ways = append(ways, line)
		}
	}
	return len(ways) == 1 && strings.Contains(ways[0], `way="pool"`)
}
