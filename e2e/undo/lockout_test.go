package undo

import (
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

func TestLockouts(t *testing.T) {
	onHosts(t, []lockoutCase{
		{"sshd", firstStageLeavesApplications},
		{"second stage", secondStageUndoesTheRest},
		{"network configuration", func(g *guarded) {
			g.revert("- replace: {path: /etc/systemd/network/10-host0.network, regexp: 'Address=.*', replace: Address=192.0.2.1/24}\n",
				"networkctl reload; until ip address | grep -q 192.0.2.1; do sleep 0.1; done")
		}},
		{"network change by a task that does not end", func(g *guarded) {
			g.sh("echo 'ip route add 192.0.2.0/24 dev host0' > /run/script")
			g.kill("", "sh /run/script")
			g.waitFor("test -e /var/lib/volant-lockout/*/network")
			g.sh("systemctl kill -s KILL user-$(id -u deploy).slice")
			g.setDeadline(0)
			g.wantReverted()
			g.wantOutput("ip route show 192.0.2.0/24", "")
		}},
		{"commands", func(g *guarded) {
			g.sh("ip route add 198.51.100.0/24 dev host0")
			before := g.sh("ip route")
			g.revert("- command: systemctl stop ssh\n", "ip address flush dev host0; ip link set host0 down")
			g.wantOutput("ip route", before)
		}},
		{"guard that cannot work", guardThatCannotWorkIsRefused},
		{"ifupdown", ifupdownKeepsOtherNetworks},
	}, []lockoutCase{
		{"sudo", func(g *guarded) {
			verdict := g.lockOut("- copy: {dest: /etc/sudoers.d/zz, content: \"deploy ALL=(ALL) !ALL\\n\", mode: '0440'}\n")
			g.Want(verdict, 0, 0, "It removed: /etc/sudoers.d/zz.")
			if again := g.ping(); strings.Contains(again, "restored access") {
				g.T.Errorf("expected the verdict only once, got:\n%s", again)
			}
			reversalIsGuarded(g, verdict)
		}},
		{"sshd that could not start again", func(g *guarded) {
			g.lockOut("- lineinfile: {path: /etc/ssh/sshd_config, line: PermitRootLogn no}\n- service: {name: ssh, enabled: false}\n")
			g.sh("sshd -t && systemctl is-enabled ssh && systemctl is-active ssh")
		}},
		{"sshd that systemd has lost", lostSSHDIsReplaced},
		{"sshd that has not loaded a denial", func(g *guarded) {
			out := g.lockOut("- copy: {dest: /etc/ssh/sshd_config.d/users.conf, content: \"AllowUsers admin\\n\"}\n")
			g.Want(out, 0, 0, "sshd would refuse the login after a restart", "AllowUsers")
		}},
		{"key", func(g *guarded) {
			g.lockOut("- shell: echo > ~/.ssh/authorized_keys\n  become: false\n") // last, because the agent may refuse further tasks
			g.sh("grep -q ssh- ~deploy/.ssh/authorized_keys")
		}},
	}, []lockoutCase{
		{"data", revertLosesNoData},
		{"the cause is edited", editedCauseIsReverted},
		{"newer data", newerDataStopsTheSecondStage},
		{"old port", oldPortIsTriedAgain},
		{"home directory", homeIsRestored},
		{"directory of the agent", agentHomeIsRestored},
		{"private program directory", revertNeedsNoUsualPlace},
		{"removed program", revertOutlivesItsProgram},
		{"sudo with a password and a timestamp", func(g *guarded) {
			g.inventory = filepath.Join(g.Dir, "inventory-ops.ini")
			g.sh("echo 'Defaults timestamp_type=global' > /etc/sudoers.d/global")
			g.lockOut("- user: {name: ops, password: '*'}\n")
		}},
	})
}

func TestLockoutsWithFaults(t *testing.T) {
	onHosts(t, []lockoutCase{
		{"death of the controller", func(g *guarded) {
			g.kill("", "true")
			wantVolant(g.Lab, "playbook --resume last", 1, "cannot be resumed")
			wantVolant(g.Lab, "runs --json", 0, `"resumable": false`)
			wantVolant(g.Lab, "runs show last", 0, "not confirmed")
			g.setDeadline(0)
			g.wantReverted()
			g.wantOutput("cat /proc/[0-9]*/cmdline | grep -c '/run/g[o]'; true", "0")
		}},
		{"processes of a killed run", processesAreStopped},
		{"death of the agent and the guard", func(g *guarded) {
			g.kill(denySSH, "true")
			g.sh("systemctl kill -s KILL 'volant-agent-lockout-*'; systemctl kill -s KILL user-$(id -u deploy).slice")
			g.sh("flock /var/lib/volant-lockout/*/run-* ip route add 203.0.113.0/24 dev host0") // once no task runs
			g.setDeadline(0)
			g.wantReverted()
			g.sh("ip route del 203.0.113.0/24 dev host0") // it is not the run's, so it stays
		}},
		{"reboot", func(g *guarded) {
			g.kill(denySSH, "true")
			out, code := g.Run(time.Minute, "volant-lab", "reboot", "--dir", g.Dir, g.host)
			g.Want(out, code, 0)
			g.setDeadline(time.Second)
			g.wantReverted()
		}},
		{"reboot and a later run between the stages", laterRunEndsTheWait},
		{"crash during the revert, with undo data that looks expired", func(g *guarded) {
			g.sh(`mkdir /etc/systemd/system/ssh.service.d; cd /etc/systemd/system/ssh.service.d
				printf '[Service]\nExecStartPre=sh -c "touch /run/restarted; until [ -e /run/killed ]; do sleep 0.1; done"\n' > slow.conf`)
			g.kill(denySSH, "true")
			g.sh("systemctl kill -s KILL user-$(id -u deploy).slice; touch -d '1 year ago' /var/lib/volant-agent/undo/*")
			g.setDeadline(0)
			g.waitFor("test -e /run/restarted")
			g.sh("systemctl kill -s KILL 'volant-agent-lockout-*'; touch /run/killed")
			if verdict := g.wantReverted(); strings.Contains(verdict, "conflict") {
				g.T.Errorf("expected no conflict, got:\n%s", verdict)
			}
		}},
	}, []lockoutCase{
		{"confirmed batch, another user and a later edit", func(g *guarded) {
			g.sh("install -d -o nobody /srv/own")
			args := g.args(markTask + "- {copy: {dest: /srv/own/a, content: a}, become_user: nobody}\n- copy: {dest: /etc/edited, content: run}\n" +
				"- service: {name: ssh, state: stopped}\n" + waitTask("true"))
			args[1] = g.File("both.yml", `
- hosts: all
  serial: 1
  gather_facts: false
  become: true
  tasks:
    - copy: {dest: /etc/kept, content: kept}
    - {copy: {dest: /srv/own/kept, content: kept}, become_user: nobody}
- import_playbook: site.yml
`)
			run := g.startUntilWaiting(g.command(args))
			_ = run.Process.Kill()
			run.end()
			g.sh("systemctl kill -s KILL user-$(id -u deploy).slice; echo manual > /etc/edited")
			g.setDeadline(0)
			g.Want(g.wantReverted(), 0, 0, "later edits of: /etc/edited")
			g.wantOutput("ls /srv/own; test ! -e /etc/edited && cat /etc/kept", "kept\nkept")
		}},
		{"second login user", func(g *guarded) {
			g.kill("- {copy: {dest: ~/own, content: a}, become: false, vars: {ansible_user: ops}}\n", "test -e ~ops/own || exit")
			g.setDeadline(0)
			g.wantReverted()
			g.sh("test ! -e ~ops/own")
		}},
		{"local user's lock on the gate", func(g *guarded) {
			const lock = "systemd-run -q --uid nobody flock /var/lib/volant-lockout/*/open sleep 600; until ! flock -n /var/lib/volant-lockout/*/open true; do sleep 0.1; done"
			run := g.startUntilWaiting(g.command(g.args(markTask + waitTask("true") + "- file: {path: /run/go, state: absent}\n" + waitTask("true"))))
			g.sh(lock + "; touch /run/go")
			g.waitFor("test -e /run/waiting")
			g.setDeadline(0)
			out, code := run.end()
			g.Want(out, code, 2, "has reverted this run")
			if verdict := g.wantReverted(); strings.Contains(verdict, "running task") {
				g.T.Errorf("expected the revert not to wait for the lock, got:\n%s", verdict)
			}
		}},
		{"disarm", disarmKeepsUndoData},
		{"uninstall", func(g *guarded) {
			g.kill("", "true")
			g.wantOutput("stat -c '%U %a' /var/lib/volant-lockout/*/identity", "root 600")
			out, code := g.Run(time.Minute, "volant", "agent", "uninstall", "-i", g.inventory, g.host)
			run := g.sh(`grep -oP '"run":"\K[^"]+' /var/lib/volant-lockout/*/timer.json`)
			g.Want(out, code, 2, "not removed", "volant agent disarm --run "+run)
			wantVolant(g.Lab, "agent disarm -i "+g.inventory+" "+g.host+" --run "+run, 0, "disarmed")
			out, code = g.Run(time.Minute, "volant", "agent", "uninstall", "-i", g.inventory, g.host)
			g.wantKept(out, code, 0)
			g.sh("test ! -e /var/lib/volant-lockout")
		}},
	})
}

func TestNoLockout(t *testing.T) {
	if signal.Ignored(syscall.SIGHUP) { // under nohup, the controller would inherit that; it does not inherit a handler
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
	onHosts(t, []lockoutCase{
		{"slow reboot", func(g *guarded) {
			g.within = 15 * time.Second
			g.sh(`mkdir /etc/systemd/system/ssh.service.d; printf '[Service]\nExecStartPre=sleep 23\n' > /etc/systemd/system/ssh.service.d/slow.conf`)
			out, code := g.play(markTask + "- reboot: {reboot_command: systemd-run --on-active=1 --timer-property=AccuracySec=1ms systemctl reboot}\n")
			g.wantKept(out, code, 0)
		}},
	}, []lockoutCase{
		{"interrupt", func(g *guarded) {
			run := g.startUntilWaiting(g.command(g.args(markTask + waitTask("true"))))
			_ = run.Process.Signal(os.Interrupt)
			out, code := run.end()
			g.wantKept(out, code, 99)
			g.sh("touch /run/go")
			out, code = g.Run(time.Minute, "volant", "playbook", "--resume", "last")
			g.wantKept(out, code, 0)
			g.sh("test ! -e /var/lib/volant-lockout")
		}},
		{"hangup", func(g *guarded) {
			run := g.startUntilWaiting(g.command(g.args(markTask + waitTask("true"))))
			var hangups sync.WaitGroup
			defer hangups.Wait()
			hangups.Go(func() { // ends with the controller
				for run.Process.Signal(syscall.SIGHUP) == nil {
					time.Sleep(100 * time.Millisecond) // further hangups must not end it early
				}
			})
			out, code := run.end()
			g.wantKept(out, code, 99)
		}},
		{"closed terminal", func(g *guarded) {
			run := g.command(g.args(markTask + waitTask("true")))
			user, program := harness.TerminalPair(g.T)
			run.Stdin, run.Stdout, run.Stderr = program, program, program
			run.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
			g.startUntilWaiting(run)
			_ = user.Close()
			out, code := run.end()
			g.wantKept(out, code, 99)
		}},
		{"two names of one host", func(g *guarded) {
			g.File("host_vars/alias.yml", "ansible_host: '{{ hostvars."+g.host+".ansible_host }}'\n")
			args := g.args(markTask+"- {ping: , check_mode: true}\n- ping:\n", "-i", g.File("alias.ini", "[lab]\nalias\n"), "-l", g.host+",alias")
			out, code := g.Run(time.Minute, "volant", args...)
			g.wantKept(out, code, 0)
			if harness.Recap(out)["alias"] == "" || strings.Contains(out, "another run") {
				g.T.Errorf("expected both names to run without waiting, got:\n%s", out)
			}
		}},
		{"no root", func(g *guarded) {
			g.sh("echo 'deploy ALL=(ALL) !ALL' > /etc/sudoers.d/zz")
			out, code := g.play("- file: {path: /tmp/marker, state: touch}\n  become: false\n  ignore_errors: true\n")
			g.Want(out, code, 2, "cannot arm "+g.host)
			g.wantOutput("rm /etc/sudoers.d/zz; ls /tmp/marker 2>/dev/null; "+guardFiles, "")
		}},
		{"new port and user", func(g *guarded) {
			out, code := g.play(markTask + "- copy: {dest: /etc/ssh/sshd_config.d/00-port.conf, content: \"Port 2222\\nDenyUsers deploy\\n\"}\n" +
				"- service: {name: ssh, state: restarted}\n- set_fact: {ansible_port: 2222, ansible_user: root}\n")
			g.wantKept(out, code, 0)
		}},
	})
}

func TestLockoutStopsRollout(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	g := &guarded{Lab: harness.NewLab(t, "systemd", "5")}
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
`, "--revert-on-lockout", "20s")
	g.Want(out, code, 2, "fatal: [h3]", "All of its changes were undone.")
	for host, want := range map[string]string{"h1": "changed", "h2": "changed", "h4": "changed", "h5": ""} {
		g.host = host
		g.wantOutput("cat /etc/marker 2>/dev/null; "+guardFiles, want)
	}
	g.host = "h3"
	g.wantReverted()

	t.Run("undo on the same hosts", func(t *testing.T) {
		l := g.With(g.Bin)
		l.T = t
		undoConsidersOtherHosts(l)
	})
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
