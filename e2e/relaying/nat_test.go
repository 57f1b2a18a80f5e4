package relaying_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// network is three machines: a server, a router that blocks incoming connections, and a host behind
// it. Each is a network namespace of its own.
type network struct {
	t                    *testing.T
	server, router, host string
	dir                  string
	relay                string // the name or address by which hosts know the server
}

const serverAddress = "203.0.113.1"

func newNetwork(t *testing.T, name string, udp bool) *network {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("network namespaces need root")
	}
	for program, pkg := range map[string]string{"ip": "iproute2", "nft": "nftables", "curl": "curl"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("%s is not installed (Debian: %s)", program, pkg)
		}
	}
	base := fmt.Sprintf("v%d%s", os.Getpid()%100000, name)
	n := &network{t: t, server: base + "s", router: base + "r", host: base + "h", dir: t.TempDir(), relay: serverAddress}
	for _, ns := range []string{n.server, n.router, n.host} {
		if out, err := exec.Command("ip", "netns", "add", ns).CombinedOutput(); err != nil {
			t.Skipf("network namespaces need root with CAP_SYS_ADMIN: %s", out)
		}
		t.Cleanup(func() { _ = exec.Command("ip", "netns", "del", ns).Run() })
	}
	block := ""
	if !udp {
		block = "ip protocol udp drop"
	}
	n.must(n.router, `
ip link add out type veth peer name eth0 netns `+n.server+`
ip link add in type veth peer name eth0 netns `+n.host+`
ip addr add 203.0.113.2/24 dev out; ip addr add 192.168.5.1/24 dev in
ip link set out up; ip link set in up; ip link set lo up
echo 1 > /proc/sys/net/ipv4/ip_forward
nft -f - << END
table ip nat {
	chain post {
		type nat hook postrouting priority 100
		oifname "out" masquerade random
	}
}
table ip filter {
	chain forward {
		type filter hook forward priority 0; policy drop
		`+block+`
		iifname "in" accept
		ct state established,related accept
	}
}
END`)
	n.must(n.server, "ip addr add "+serverAddress+"/24 dev eth0; ip link set eth0 up; ip link set lo up")
	n.must(n.host, "ip addr add 192.168.5.2/24 dev eth0; ip link set eth0 up; ip link set lo up; ip route add default via 192.168.5.1")
	return n
}

func volant() string { return filepath.Join(os.Getenv("VOLANT_BIN"), "volant") }

// on is a command on one of the machines.
func (n *network) on(ctx context.Context, machine, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "ip", "netns", "exec", machine, "sh", "-euc", script)
	cmd.Env = harness.ServerEnviron(n.dir)
	return cmd
}

func (n *network) must(machine, script string) string {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(n.t.Context(), 2*time.Minute)
	defer cancel()
	out, err := n.on(ctx, machine, script).CombinedOutput()
	if err != nil {
		n.t.Fatalf("%s: %v: %s", script, err, out)
	}
	return string(out)
}

// serve starts the server, with a job that runs each minute on the hosts that call.
func (n *network) serve() {
	n.t.Helper()
	data, project := filepath.Join(n.dir, "data"), filepath.Join(n.dir, "infra")
	for path, text := range map[string]string{
		filepath.Join(data, "server.yml"):    "listen: 127.0.0.1:8440\nrelay: {listen: '0.0.0.0:8441', address: '" + n.relay + ":8441'}\nprojects: {infra: {path: " + project + "}}\n",
		filepath.Join(project, "volant.yml"): "jobs: {site: {playbook: site.yml, inventory: volant.enrolled, schedules: [{every: 1m}]}}\n",
		filepath.Join(project, "site.yml"):   "- hosts: branch\n  gather_facts: false\n  tasks: [{command: cat /etc/machine-id}]\n",
	} {
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			n.t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			n.t.Fatal(err)
		}
	}
	cmd := exec.Command("ip", "netns", "exec", n.server, volant(), "serve", "--dir", data)
	cmd.Env = harness.ServerEnviron(n.dir)
	harness.StartServer(n.t, cmd)
	n.must(n.server, "for i in $(seq 300); do curl -fs http://127.0.0.1:8440/healthz > /dev/null && exit; sleep 0.1; done; exit 1")
}

// boot gives the host its own machine ID and directories, so that the agent sees a separate
// machine. A shell in it runs what is written to the pipe.
func (n *network) boot(script string) string {
	n.t.Helper()
	id := filepath.Join(n.dir, "machine-id")
	if err := os.WriteFile(id, []byte(fmt.Sprintf("%032x\n", time.Now().UnixNano())), 0o644); err != nil {
		n.t.Fatal(err)
	}
	// This machine may have no /etc/machine-id to mount over.
	command := `for d in /run /var/lib /var/tmp; do mount -t tmpfs tmpfs $d; done
mkdir /run/etc /run/work; mount -t overlay overlay -o lowerdir=/etc,upperdir=/run/etc,workdir=/run/work /etc
cp --remove-destination ` + id + ` /etc/machine-id; hostname laptop; ` + script
	ctx, cancel := context.WithTimeout(n.t.Context(), 2*time.Minute)
	defer cancel()
	out, err := exec.CommandContext(ctx, "ip", "netns", "exec", n.host, "unshare", "--mount", "--uts", "sh", "-euc", command).CombinedOutput()
	if err != nil {
		n.t.Fatalf("%v: %s", err, out)
	}
	return string(out)
}

// TestBehindNAT: a host that accepts no connection is installed by the printed command, and a
// schedule runs on it: with UDP, and where the network lets only TCP out.
func TestBehindNAT(t *testing.T) {
	if testing.Short() || os.Getenv("VOLANT_BIN") == "" {
		t.Skip("this takes a minute, and the programs in VOLANT_BIN")
	}
	for name, udp := range map[string]bool{"u": true, "t": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel() // two agents with the same path of their homes, as in containers
			n := newNetwork(t, name, udp)
			n.serve()
			data := filepath.Join(n.dir, "data")
			printed := n.must(n.server, volant()+" agent enrol --server-dir "+data+" --group branch 2> /dev/null")
			line := strings.TrimSpace(printed)
			out := n.boot("{ " + line + "; } || { cat /var/lib/volant-agent/log; exit 1; }; cat /var/lib/volant-agent/agent.json")
			if !strings.Contains(out, "This host is enrolled as laptop at "+serverAddress) || !strings.Contains(out, `"port": 0`) {
				t.Fatal(out)
			}
			t.Cleanup(func() { endAgent(t, out) })
			testwait.Until(t, "the host in enrolled.yml", func() bool {
				text, _ := os.ReadFile(filepath.Join(data, "enrolled.yml")) // the server writes it after the enrollment
				return strings.Contains(string(text), "laptop")
			})
			n.move(data)
			if !udp {
				return
			}
			records := record.Dir(filepath.Join(data, "records"))
			testwait.Within(t, 3*time.Minute, "a scheduled run on the host", func() bool { return ran(records) })
		})
	}
}

// move takes the host to another address in the middle of a task, which runs once and is not
// lost.
func (n *network) move(data string) {
	n.t.Helper()
	log, site := filepath.Join(n.dir, "ran"), filepath.Join(n.dir, "long.yml")
	text := "- hosts: all\n  gather_facts: false\n  tasks: [{shell: echo ran >> " + log + "; until rm " + log + ".release; do sleep 0.1; done}]\n"
	if err := os.WriteFile(site, []byte(text), 0o600); err != nil {
		n.t.Fatal(err)
	}
	done := make(chan string, 1)
	go func() { // ends with the run
		ctx, cancel := context.WithTimeout(context.Background(), 90*time.Second)
		defer cancel()
		out, _ := n.on(ctx, n.server, "VOLANT_STATE_DIR="+data+" "+volant()+" playbook -i "+filepath.Join(data, "enrolled.yml")+" "+site).CombinedOutput()
		done <- string(out)
	}()
	if !testwait.Poll(time.Minute, func() bool {
		_, err := os.Stat(log)
		return err == nil
	}) {
		n.t.Fatalf("expected the task to start: %s", <-done)
	}
	n.must(n.host, "ip addr del 192.168.5.2/24 dev eth0; ip addr add 192.168.5.77/24 dev eth0; ip route replace default via 192.168.5.1")
	n.must(n.host, "touch "+log+".release")
	out := <-done
	ranText, err := os.ReadFile(log)
	if err != nil || string(ranText) != "ran\n" || !strings.Contains(out, "changed=1    unreachable=0") {
		n.t.Errorf("%q, %v: %s", ranText, err, out)
	}
}

// ran reports whether a run completed on the host.
func ran(records record.Dir) bool {
	ids, _ := records.IDs() // none yet
	for _, id := range ids {
		if s, err := records.Summary(id); err == nil && s.State == record.StateChanged {
			return true
		}
	}
	return false
}

var agentPID = regexp.MustCompile(`"pid": (\d+)`)

// endAgent ends the agent that the printed command started, using the information in its home.
func endAgent(t *testing.T, home string) {
	found := agentPID.FindStringSubmatch(home)
	if found == nil {
		t.Fatalf("the home names no process: %s", home)
	}
	pid, err := strconv.Atoi(found[1])
	if err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(pid, syscall.SIGTERM); err != nil {
		t.Errorf("the agent was gone: %v", err)
	}
}
