package relaying_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"volant/e2e/harness"
	"volant/hostagent/home"
	"volant/internal/testkit/testneed"
)

const (
	proxyAddress  = "192.168.5.1:8888"
	proxyPassword = "pw-4711"
	agentHome     = "/var/lib/volant-agent"
)

// startProxy runs tinyproxy on the router. Only it can resolve relay.test.
func (n *network) startProxy() {
	n.t.Helper()
	config, hosts := filepath.Join(n.dir, "tinyproxy.conf"), filepath.Join(n.dir, "hosts")
	for path, text := range map[string]string{
		config: "Listen 192.168.5.1\nPort 8888\nTimeout 600\nConnectPort 8441\nBasicAuth ana " + proxyPassword + "\n",
		hosts:  serverAddress + " relay.test\n",
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			n.t.Fatal(err)
		}
	}
	cmd := exec.Command("ip", "netns", "exec", n.router, "unshare", "--mount", "sh", "-ec", "mount --bind "+hosts+" /etc/hosts; exec tinyproxy -d -c "+config)
	if err := cmd.Start(); err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	n.must(n.router, "for i in $(seq 300); do ss -Hltn | grep -q :8888 && exit; sleep 0.1; done; exit 1")
}

func TestProxyThatFailsDoesNotHideTheDirectRoute(t *testing.T) {
	t.Parallel()
	s := newSiteAt(t, false)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	defer proxy.Close()
	h := home.Home(t.TempDir())
	call := s.call(s.token(1))
	call.Proxy = proxy.URL
	if j := s.joined(s.callerIn(h, identity(t), "web", call)); j.Name != "web" || home.FailureFile.Load(h, s.id.Public()).Denied {
		t.Errorf("expected the host to enroll over TCP, got %+v", j)
	}
}

// TestThroughProxy: a host with no route to the server and no name service enrolls with the printed
// command through sudo and tinyproxy, and runs a task after its agent has restarted.
func TestThroughProxy(t *testing.T) {
	harness.SystemTier(t)
	testneed.Programs(t, "tinyproxy")
	t.Parallel()
	n := newNetwork(t, "p", true)
	n.relay = "relay.test"
	n.must(n.router, "echo 0 > /proc/sys/net/ipv4/ip_forward")
	n.must(n.host, "ip route del default")
	n.startProxy()
	n.serve()
	data := filepath.Join(n.dir, "data")
	line := strings.TrimSpace(n.must(n.server, volant()+" agent enroll --server-dir "+data+" --max-hosts 2 2> /dev/null"))
	const offline = "rm -f /etc/resolv.conf; echo 127.0.0.1 localhost laptop > /etc/hosts; "
	proxy := "export HTTPS_PROXY=http://ana:" + proxyPassword + "@" + proxyAddress + "; "

	// curl would be refused first, so only join gets the wrong proxy.
	script := n.boot(offline + proxy + strings.TrimSuffix(line, "| $sudo sh"))
	call := script[strings.Index(script, `'{"addresses"`) : strings.LastIndex(script, "}'")+2]
	for name, c := range map[string]struct{ user, call, want string }{
		"no password":    {"", call, "status 407; check the user name and password"},
		"wrong password": {"ana:pw-wrong@", call, "check the user name and password"},
		"closed port":    {"ana:" + proxyPassword + "@", strings.Replace(call, ":8441", ":8442", 1), "status 403; the proxy must allow CONNECT"},
	} {
		agent := filepath.Join(os.Getenv("VOLANT_BIN"), "volant-agent")
		out := n.boot(offline + "echo " + c.call + " | https_proxy=" + c.user + proxyAddress + " " + agent + " join || echo exit $?; cat " + agentHome + "/log; " + agent + " uninstall")
		if !strings.Contains(out, c.want) || !strings.Contains(out, "exit 1\n") || strings.Contains(out, "pw-") {
			t.Errorf("%s: expected exit 1 with %q and no password, got:\n%s", name, c.want, out)
		}
	}

	out := n.boot(offline + proxy + strings.Replace(line, "$sudo sh", "sudo sh", 1) + ` -s -- --wait || echo exit $?
cd ` + agentHome + `
echo "password in: $(grep -rlF -f - . << END | xargs stat -c '%n %a'
` + proxyPassword + `
END
)."
pid=$(sed -n 's/.*"pid": \([0-9]*\).*/\1/p' agent.json); kill $pid
flock lock true
: > log # or the loop may see the line of the earlier agent
env -i setsid bin/volant-agent serve --listen none > log 2>&1 &
for i in $(seq 600); do grep -q 'Connected to the server' log && break; sleep 0.1; done
cat agent.json log`)
	t.Cleanup(func() { endAgent(t, out) })
	if !strings.Contains(out, "This host is enrolled as laptop at relay.test") || !strings.Contains(out, "password in: ./calls.json 600.") {
		t.Fatalf("expected an enrolled host with the password in one private file, got:\n%s", out)
	}
	if !strings.Contains(out, "names no job") {
		t.Errorf("expected --wait to get the relay's answer, got:\n%s", out)
	}
	site := filepath.Join(n.dir, "env.yml")
	if err := os.WriteFile(site, []byte("- hosts: all\n  gather_facts: false\n  tasks: [{shell: '! env | grep -i -e ^[a-z_]*prox -e pw-'}]\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if out := n.must(n.server, "VOLANT_STATE_DIR="+data+" "+volant()+" playbook -i "+filepath.Join(data, "enrolled.yml")+" "+site); !strings.Contains(out, "changed=1    unreachable=0") {
		t.Errorf("expected a task without proxy variables, got:\n%s", out)
	}
}
