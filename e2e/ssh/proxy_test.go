package ssh

import (
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"
)

// meter counts the bytes that are written to it.
type meter struct{ atomic.Int64 }

func (m *meter) Write(p []byte) (int, error) {
	m.Add(int64(len(p)))
	return len(p), nil
}

// meteredRelay passes connections on to address. It returns its port, and counts what is sent.
func meteredRelay(t *testing.T, address string) (port int, sent *meter) {
	t.Helper()
	ln, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ln.Close() })
	sent = new(meter)
	pass := func(to net.Conn, from io.Reader) { // ends with either connection
		_, _ = io.Copy(to, from)
		_ = to.Close()
	}
	go func() { // ends with the listener
		for {
			client, err := ln.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("tcp", address)
			if err != nil {
				_ = client.Close()
				continue
			}
			go pass(server, io.TeeReader(client, sent))
			go pass(client, server)
		}
	}()
	return int(ln.Addr().(*net.TCPAddr).AddrPort().Port()), sent
}

// TestTrafficStaysBehindProxy copies a file to a host that UDP would reach, and whose proxy only
// ssh_config names. As with ansible-core, the whole file has to pass the proxy.
func TestTrafficStaysBehindProxy(t *testing.T) {
	const size = 300_000
	for name, proxy := range map[string]string{"ProxyJump": "jump", "ProxyCommand": "ssh -F CONFIG -W %h:%p jump"} {
		t.Run(name, func(t *testing.T) {
			if name == "ProxyJump" { // this case also runs ansible-core
				testneed.SystemTier(t)
			}
			t.Parallel()
			l := harness.NewLab(t, "process", "1")
			text, err := os.ReadFile(filepath.Join(l.Dir, "ssh_config"))
			if err != nil {
				t.Fatal(err)
			}
			value := func(keyword string) string {
				return string(regexp.MustCompile(keyword + ` (\S+)`).FindSubmatch(text)[1])
			}
			port, sent := meteredRelay(t, net.JoinHostPort(value("HostName"), value("Port")))
			config := l.File("config", fmt.Sprintf(
				"Host web\n%s %s\nHost jump\nHostName 127.0.0.1\nPort %d\nStrictHostKeyChecking no\nUserKnownHostsFile /dev/null\n%s",
				name, strings.ReplaceAll(proxy, "CONFIG", filepath.Join(l.Home, "config")), port,
				strings.Replace(string(text), "Host h1\n", "Host h1 web jump\n", 1)))
			l.Env = append(l.Env, "ANSIBLE_SSH_ARGS=-F "+config, "ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3")

			expect := func(step string, wantProxied bool, command ...string) {
				t.Helper()
				data := make([]byte, size)
				_, _ = rand.Read(data) // it never fails
				before := sent.Load()
				args := append(command[1:], "all", "-m", "copy", "-a", "dest=~/copy src="+l.File("data", string(data)))
				out, code := l.Run(time.Minute, command[0], args...)
				l.Want(out, code, 0, "CHANGED")
				if n := sent.Load() - before; (n >= size) != wantProxied || strings.Contains(out, "UDP") {
					t.Fatalf("%s: expected the file to pass the proxy: %t, got %d bytes:\n%s", step, wantProxied, n, out)
				}
			}
			expectPort := func(step string, want bool) {
				t.Helper()
				out, code := l.Exec("h1", `d=$HOME/.local/share/volant-agent; "$d"/bin/volant-agent-* status --home "$d"`)
				l.Want(out, code, 0, "listens")
				if strings.Contains(out, "UDP none port 0") == want {
					t.Fatalf("%s: expected a port: %t, got:\n%s", step, want, out)
				}
			}

			if name == "ProxyJump" {
				expect("ansible-core", true, filepath.Join(harness.Reference(t), "bin", "ansible"), "-i", "web,")
			}
			expect("first run", true, "volant", "adhoc", "-i", "web,")
			expectPort("first run", false)
			expect("UDP on request", false, "volant", "adhoc", "-i", "web,", "-e", "volant_agent_listen="+value("HostName"))
			expectPort("UDP on request", true)
			expect("remembered address", true, "volant", "adhoc", "-i", "web,", "-e", "volant_ssh=openssh")
			expectPort("remembered address", false)

			l.Env = append(l.Env, "VOLANT_KEEP_CONNECTIONS=5m")
			testwait.Until(t, "a pooled connection", func() bool { return ranPooled(l, "web,", 0) })
			expect("pool", true, "volant", "adhoc", "-i", "web,")

			other := "VOLANT_STATE_DIR=" + filepath.Join(l.Home, "other")
			out, code := l.RunEnv(append(l.Env, other, "VOLANT_KEEP_CONNECTIONS=no"), time.Minute, "volant", "adhoc", "-i", "h1,", "all", "-m", "ping")
			l.Want(out, code, 0)
			expectPort("a direct controller", true)
			expect("beside a direct controller", true, "volant", "adhoc", "-i", "web,", "-e", "volant_ssh=native")
			expectPort("beside a direct controller", true)
		})
	}
}
