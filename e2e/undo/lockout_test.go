package undo

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testwait"
)

const (
	lockoutAfter = 20 * time.Second
	// guardFiles lists what a guard has on a host, except verdicts.
	guardFiles = `find /etc/systemd/system /usr/local/sbin /var/lib/volant-lockout/ -name '*lockout-*' -o -name identity 2>/dev/null; ` +
		`systemctl list-units --plain --no-legend --state=active,activating,failed '*lockout*'`
	markTask = "- copy: {dest: /etc/marker, content: changed}\n"
	denySSH  = "- copy: {dest: /etc/ssh/sshd_config.d/00-deny.conf, content: \"DenyUsers *\\n\"}\n- command: systemctl reload ssh\n"
)

// guarded is one systemd host with a controller of its own.
type guarded struct {
	*harness.Lab
	host, inventory string
	within          time.Duration
}

// onOwnHosts runs the cases side by side, each on its own host.
func onOwnHosts(t *testing.T, cases map[string]func(*guarded)) {
	t.Helper()
	lab := harness.NewLab(t, "systemd", strconv.Itoa(len(cases)))
	var all sync.WaitGroup
	n := 0
	for name, test := range cases {
		n++
		host := "h" + strconv.Itoa(n)
		all.Go(func() {
			t.Run(name, func(t *testing.T) {
				l := harness.ProjectWith(t, nil)
				l.Dir = lab.Dir
				test(&guarded{Lab: l, host: host, inventory: lab.Inventory(), within: lockoutAfter})
			})
		})
	}
	all.Wait()
}

func (g *guarded) args(tasks string, more ...string) []string {
	site := g.File("site.yml", "- hosts: all\n  gather_facts: false\n  become: true\n  tasks:\n    "+strings.ReplaceAll(tasks, "\n", "\n    "))
	return append([]string{"playbook", "-i", g.inventory, "-l", g.host, "--revert-on-lockout", g.within.String(), site}, more...)
}

func (g *guarded) play(tasks string, more ...string) (string, int) {
	g.T.Helper()
	return g.Run(2*time.Minute, "volant", g.args(tasks, more...)...)
}

func (g *guarded) sh(command string) string {
	g.T.Helper()
	out, code := g.Exec(g.host, command)
	g.Want(out, code, 0)
	return strings.TrimSpace(out)
}

func (g *guarded) wantOutput(command, want string) {
	g.T.Helper()
	if got := g.sh(command); got != want {
		g.T.Errorf("%s printed %q, want %q", command, got, want)
	}
}

func (g *guarded) waitFor(command string) {
	g.T.Helper()
	g.Eventually(g.host, "("+command+") >/dev/null 2>&1 && echo yes", "yes", time.Minute)
}

// ping reaches the host in an ordinary run, through a new login and a new become.
func (g *guarded) ping() string {
	g.T.Helper()
	out, code := g.RunEnv(append(g.Env, "VOLANT_FAST_PATHS=0"), time.Minute, "volant", "adhoc", "-i", g.inventory, "-b", "-m", "ping", g.host)
	g.Want(out, code, 0, "pong")
	return out
}

// wantReverted waits for the revert, and returns the warning of the next contact. since is when the lockout began.
func (g *guarded) wantReverted(since time.Time) string {
	g.T.Helper()
	g.waitFor("ls /var/lib/volant-lockout/verdicts-*/*.json")
	out, code := g.Run(time.Minute, "volant", "adhoc", "-i", g.inventory, "-m", "ping", g.host)
	g.Want(out, code, 0, g.host+" reverted run ")
	if again := g.ping(); strings.Contains(again, "reverted") {
		g.T.Errorf("expected the verdict only once, got:\n%s", again)
	}
	took := time.Since(since)
	g.T.Logf("reachable again after %.1f s with a duration of %s", took.Seconds(), g.within)
	if took > g.within+30*time.Second {
		g.T.Errorf("reachable again after %s, want at most the duration plus 30 s", took)
	}
	g.wantOutput("ls /etc/marker 2>/dev/null; "+guardFiles, "")
	return out
}

// lockOut runs tasks that lock the controller out, and expects a failed run and a revert.
func (g *guarded) lockOut(tasks string) string {
	g.T.Helper()
	g.ping() // installs the agent
	start := time.Now()
	out, code := g.play(markTask + tasks)
	g.Want(out, code, 2, "Confirm access")
	if recap := harness.Recap(out)[g.host]; recap == "" || strings.Contains(recap, "failed=0") {
		g.T.Errorf("expected the host to fail in the recap:\n%s", out)
	}
	out, code = g.Run(time.Minute, "volant", "runs", "show", "last")
	g.Want(out, code, 0, "Confirm access", "this run")
	return g.wantReverted(start)
}

func (g *guarded) wantKept(out string, code, wantCode int) {
	g.T.Helper()
	g.Want(out, code, wantCode)
	g.waitFor(`test -z "$(` + guardFiles + `)"`)
	g.wantOutput("cat /etc/marker; ls -d /var/lib/volant-lockout 2>/dev/null; true", "changed")
}

// kill starts a run whose last task waits, and kills its controller there.
func (g *guarded) kill(tasks string) {
	g.T.Helper()
	cmd := exec.CommandContext(g.T.Context(), filepath.Join(g.Bin, "volant"), g.args(tasks+"- shell: touch /run/waiting; sleep 300; touch /etc/marker\n")...)
	cmd.Env, cmd.Dir = g.Env, g.Home
	if err := cmd.Start(); err != nil {
		g.T.Fatal(err)
	}
	g.waitFor("test -e /run/waiting")
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
}

func (g *guarded) install(packages string) {
	g.T.Helper()
	g.sh("apt-get update -qq && apt-get install -qq --no-install-recommends " + packages)
}

func TestLockoutOfSudo(t *testing.T) {
	g := &guarded{Lab: harness.ParallelHost(t), host: "h1", within: 10 * time.Second}
	g.inventory = g.Inventory()
	verdict := g.lockOut("- copy: {dest: /etc/sudoers.d/zz, content: \"deploy ALL=(ALL) !ALL\\n\", mode: '0440'}\n")
	g.Want(verdict, 0, 0, "All of its changes were undone.")
}

func TestLockouts(t *testing.T) {
	onOwnHosts(t, map[string]func(*guarded){
		"sshd": func(g *guarded) {
			g.Want(g.lockOut(denySSH), 0, 0, "only partly undone: program")
		},
		"sudo with a password and a timestamp": func(g *guarded) {
			g.inventory = filepath.Join(g.Dir, "inventory-ops.ini")
			g.sh("echo 'Defaults timestamp_type=global' > /etc/sudoers.d/global")
			g.lockOut("- user: {name: ops, password: '*'}\n")
		},
		"firewall": func(g *guarded) {
			g.install("nftables iptables")
			g.sh("iptables -A INPUT -p tcp --dport 81 -j DROP; nft add table inet mine")
			before := g.sh("nft -s list table inet mine; iptables -S")
			g.lockOut("- iptables: {chain: INPUT, protocol: tcp, destination_port: '22', jump: DROP}\n" +
				"- command: nft 'add table inet t; add chain inet t c { type filter hook input priority 0; }; add rule inet t c tcp dport 22 drop'\n")
			g.wantOutput("nft -s list table inet mine; iptables -S", before)
		},
		"network configuration": func(g *guarded) {
			g.lockOut("- replace: {path: /etc/systemd/network/10-host0.network, regexp: 'Address=.*', replace: Address=192.0.2.1/24}\n" +
				"- command: networkctl reload\n")
		},
		"key": func(g *guarded) {
			g.lockOut("- shell: echo > ~/.ssh/authorized_keys\n  become: false\n")
		},
	})
}

func TestLockoutsWithFaults(t *testing.T) {
	harness.ReleaseTier(t)
	onOwnHosts(t, map[string]func(*guarded){
		"reboot": func(g *guarded) {
			g.kill(markTask + denySSH)
			start := time.Now()
			out, code := g.Run(time.Minute, "volant-lab", "reboot", "--dir", g.Dir, g.host)
			g.Want(out, code, 0)
			g.wantReverted(start)
		},
		"death of the agent and the guard": func(g *guarded) {
			g.install("nftables")
			g.kill(markTask + denySSH)
			start := time.Now()
			g.sh("nft add table inet foreign; systemctl kill -s KILL 'volant-agent-lockout-*'; systemctl kill -s KILL user-$(id -u deploy).slice")
			g.wantReverted(start)
			g.wantOutput("nft list tables", "table inet foreign")
		},
		"death of the controller": func(g *guarded) {
			g.kill(markTask)
			start := time.Now()
			out, code := g.Run(time.Minute, "volant", "playbook", "--resume", "last")
			g.Want(out, code, 1, "cannot be resumed")
			out, code = g.Run(time.Minute, "volant", "runs", "list", "--json")
			g.Want(out, code, 0, `"resumable": false`)
			out, code = g.Run(time.Minute, "volant", "runs", "show", "last")
			g.Want(out, code, 0, "not confirmed")
			g.wantReverted(start)
			g.wantOutput("cat /proc/[0-9]*/comm | grep -x sleep; true", "")
		},
		"commands": func(g *guarded) {
			g.sh("ip route add 198.51.100.0/24 dev host0")
			before := g.sh("ip route")
			g.lockOut("- command: systemctl stop ssh\n- shell: (sleep 1; ip address flush dev host0; ip link set host0 down) >/dev/null 2>&1 &\n- pause: {seconds: 2}\n")
			g.wantOutput("ip route", before)
		},
		"crash during the revert, with undo data that looks expired": func(g *guarded) {
			g.sh(`mkdir /etc/systemd/system/ssh.service.d; printf '[Service]\nExecStartPre=touch /run/restarted\nExecStartPre=sleep 3\n' > /etc/systemd/system/ssh.service.d/slow.conf`)
			g.kill(markTask + denySSH)
			start := time.Now()
			g.sh("systemctl kill -s KILL user-$(id -u deploy).slice; touch -d '1 year ago' /var/lib/volant-agent/undo/*")
			g.waitFor("test -e /run/restarted")
			g.sh("systemctl kill -s KILL 'volant-agent-lockout-*'")
			if verdict := g.wantReverted(start); strings.Contains(verdict, "conflict") {
				g.T.Errorf("expected no conflict, got:\n%s", verdict)
			}
		},
		"confirmed batch, another user and a conflict": func(g *guarded) {
			g.sh("install -d -o nobody /srv/own")
			first := g.File("first.yml", "- {hosts: all, serial: 1, gather_facts: false, become: true, tasks: [{copy: {dest: /etc/kept, content: kept}}]}\n")
			args := g.args(markTask + "- {copy: {dest: /srv/own/a, content: a}, become_user: nobody}\n- copy: {dest: /etc/edited, content: run}\n" +
				"- service: {name: ssh, state: stopped}\n")
			both := g.File("both.yml", "- import_playbook: "+first+"\n- import_playbook: site.yml\n")
			ended := make(chan int)
			go func() { // ends with the run
				_, code := g.Run(2*time.Minute, "volant", append(args[:len(args)-1], both)...)
				ended <- code
			}()
			g.waitFor("test -e /etc/edited && ! systemctl is-active ssh")
			start := time.Now()
			g.sh("echo manual > /etc/edited")
			g.Want("", <-ended, 2)
			g.Want(g.wantReverted(start), 0, 0, "partly undone: file /etc/edited (conflict")
			g.wantOutput("ls /srv/own; cat /etc/edited /etc/kept", "manual\nkept")
		},
		"uninstall": func(g *guarded) {
			g.within = time.Hour
			g.kill(markTask)
			out, code := g.play("- ping:\n")
			g.Want(out, code, 0)
			g.wantOutput("ls /var/lib/volant-lockout/*/identity | wc -l; stat -c '%U %a' /var/lib/volant-lockout/*/identity", "1\nroot 600")
			out, code = g.Run(time.Minute, "volant", "agent", "uninstall", "-i", g.inventory, g.host)
			g.wantKept(out, code, 0)
		},
	})
}

func TestNoLockout(t *testing.T) {
	onOwnHosts(t, map[string]func(*guarded){
		"long task": func(g *guarded) {
			out, code := g.play(markTask + fmt.Sprintf("- command: sleep %.0f\n- fail:\n", 2*g.within.Seconds()))
			g.wantKept(out, code, 2)
		},
		"slow reboot": func(g *guarded) {
			g.sh(fmt.Sprintf(`mkdir /etc/systemd/system/ssh.service.d; printf '[Service]\nExecStartPre=sleep %.0f\n' > /etc/systemd/system/ssh.service.d/slow.conf`, 1.5*g.within.Seconds()))
			out, code := g.play(markTask + "- reboot:\n")
			g.wantKept(out, code, 0)
		},
		"interrupt": func(g *guarded) {
			out, code := g.Interrupted(func() bool {
				_, code := g.Exec(g.host, "test -e /run/waiting")
				return code == 0
			}, g.args(markTask+"- shell: test -e /run/waiting || { touch /run/waiting; sleep 300; }\n")...)
			g.wantKept(out, code, 99)
			out, code = g.Run(time.Minute, "volant", "playbook", "--resume", "last")
			g.wantKept(out, code, 0)
		},
		"new port and user": func(g *guarded) {
			out, code := g.play(markTask + "- copy: {dest: /etc/ssh/sshd_config.d/00-port.conf, content: \"Port 2222\\nDenyUsers deploy\\n\"}\n" +
				"- service: {name: ssh, state: restarted}\n- set_fact: {ansible_port: 2222, ansible_user: root}\n")
			g.wantKept(out, code, 0)
		},
		"no root": func(g *guarded) {
			g.sh("echo 'deploy ALL=(ALL) !ALL' > /etc/sudoers.d/zz")
			out, code := g.play("- file: {path: /tmp/marker, state: touch}\n  become: false\n  ignore_errors: true\n")
			g.Want(out, code, 2, "cannot arm "+g.host)
			g.wantOutput("ls /tmp/marker 2>/dev/null; "+guardFiles, "")
		},
	})
}

func TestLockoutStopsRollout(t *testing.T) {
	g := &guarded{Lab: harness.NewLab(t, "systemd", "5"), within: lockoutAfter}
	g.inventory = g.Inventory()
	// A connection that the user shares must not confirm the run.
	master := filepath.Join(os.TempDir(), "lockout-"+strconv.Itoa(os.Getpid()))
	ssh := []string{"-F", "none", "-S", master, "-i", filepath.Join(g.Dir, "keys/id"), "-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null"}
	address, _ := g.Exec("h3", "hostname -I")
	shared := exec.CommandContext(t.Context(), "ssh", append(ssh, "-MN", "deploy@"+strings.Fields(address)[0])...)
	if err := shared.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = shared.Wait(); _ = os.Remove(master) })
	testwait.Until(t, "the shared connection", func() bool { _, err := os.Stat(master); return err == nil })
	g.File("host_vars/h3.yml", "ansible_ssh_args: -o ControlPath="+master+"\n")
	out, code := g.Playbook(`
- hosts: h1,h2,h4,h5
  serial: [1, 2]
  gather_facts: false
  become: true
  tasks:
    - copy: {dest: /etc/marker, content: changed}
    - service: {name: ssh, state: stopped}
      delegate_to: h3
      when: inventory_hostname == 'h2'
    - command: "true"
      delegate_to: localhost
      become: false
`, "--revert-on-lockout", g.within.String())
	g.Want(out, code, 2, "fatal: [h3]")
	for host, want := range map[string]string{"h1": "changed", "h2": "changed", "h4": "changed", "h5": ""} {
		g.host = host
		g.wantOutput("cat /etc/marker 2>/dev/null; "+guardFiles, want)
	}
	g.host = "h3"
	g.wantReverted(time.Now())
}

func TestLockoutRefusals(t *testing.T) {
	l := harness.NewLab(t, "process", "1")
	marker := filepath.Join(l.Home, "marker")
	for _, c := range []struct {
		options, env string
		code         int
		want         string
	}{
		{"--revert-on-lockout 2s", "", 2, "must be a duration from 10s"},
		{"", "VOLANT_UNDO=off", 5, "the setting undo is off"},
		{"-c local", "", 2, "its connection is local"},
		{"-e volant_agent=transient", "", 2, "a transient agent"},
		{"-e volant_agent=none", "", 2, "without an agent"},
	} {
		args := []string{"adhoc", "-i", l.Inventory(), "all", "-a", "touch " + marker, "--revert-on-lockout", "1m"}
		out, code := l.RunEnv(append(l.Env, strings.Fields(c.env)...), time.Minute, "volant", append(args, strings.Fields(c.options)...)...)
		l.Want(out, code, c.code, c.want)
		if _, err := os.Stat(marker); err == nil {
			t.Fatalf("%s %s: expected a refusal before any change", c.options, c.env)
		}
	}
}
