package undo

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"volant/controller/report/record"
)

const wrongUsers = "- copy: {dest: /etc/ssh/sshd_config.d/users.conf, content: \"AllowUsers admin\\n\"}\n- service: {name: ssh, state: reloaded}\n"

// reversingCommand returns the arguments of the command that reverses the revert of a verdict.
func (g *guarded) reversingCommand(verdict string) string {
	g.T.Helper()
	match := regexp.MustCompile(`volant undo (\S+?)(?:-revert)? --limit ([\w-]+)`).FindStringSubmatch(verdict)
	if match == nil {
		g.T.Fatalf("expected a command that reverses the revert, got:\n%s", verdict)
	}
	return "undo " + match[1] + "-revert --limit " + match[2]
}

// revertLosesNoData moves two files in a run that locks out, and reverses its revert.
func revertLosesNoData(g *guarded) {
	g.Env = append(g.Env, "VOLANT_UNDO_MAX_SIZE=4MiB")
	g.sh("head -c 6000000 /dev/urandom > /opt/large; echo key > /opt/tls.key; mkdir /etc/app; echo old > /etc/app/conf")
	sum := g.sh("sha256sum < /opt/large")
	verdict := g.revert(`- copy: {src: /opt/large, dest: /srv/large, remote_src: true}
- command: rm /opt/large
- command: mv /opt/tls.key /etc/app/
- copy: {dest: /etc/app/conf, content: generated-once}
- {copy: {dest: ~/own, content: own}, become: false}
`+wrongUsers, "true")
	g.Want(verdict, 0, 0, "file /opt/large (", "file /opt/tls.key (", "It removed: /etc/marker, /etc/ssh/sshd_config.d/users.conf, /home/deploy/own.")
	g.wantOutput("sha256sum < /srv/large; cat /etc/app/tls.key /etc/app/conf", sum+"\nkey\nold")
	g.sh("! grep -r generated-once /var/lib/volant-agent/undo")

	command := g.reversingCommand(verdict)
	g.Want(g.sh("journalctl -u 'volant-agent-lockout-*'"), 0, 0, command, "name=/etc/marker")
	wantVolant(g.Lab, "runs show last", 0, command)
	wantVolant(g.Lab, command+" --check", 2, "users.conf", "may have caused the lockout")
	wantVolant(g.Lab, command, 2, "partly undone", "may have caused the lockout")
	g.waitForGuards()
	g.wantOutput("cat /etc/app/conf /etc/marker ~deploy/own /etc/ssh/sshd_config.d/users.conf 2>/dev/null; true", "generated-oncechangedown")
}

// reversalIsGuarded applies a lockout again on request, which the host must revert once more.
func reversalIsGuarded(g *guarded, verdict string) {
	out, code := g.Run(2*time.Minute, "volant", strings.Fields(g.reversingCommand(verdict)+" --restore-credentials")...)
	g.Want(out, code, 2, "failed: "+g.host, "No new login succeeded in time")
	g.wantReverted()
}

// editedCauseIsReverted edits the file that locks out while the timer runs.
func editedCauseIsReverted(g *guarded) {
	const file = "/etc/ssh/sshd_config.d/users.conf"
	const newUser = "- user: {name: newcomer}\n- copy: {src: ~deploy/.ssh/authorized_keys, dest: ~newcomer/.ssh/, remote_src: true}\n"
	g.kill(newUser+wrongUsers, "true")
	g.sh("echo '# by hand' >>" + file)
	g.setDeadline(0)
	verdict := g.wantReverted()
	g.Want(verdict, 0, 0, "saved and replaced later edits of: "+file)

	command := g.reversingCommand(verdict)
	wantVolant(g.Lab, command+" --check --diff --restore-credentials", 0, "# by hand")
	wantVolant(g.Lab, command, 2, "partly undone")
	g.waitForGuards()
	g.sh("userdel -r newcomer && rm /etc/marker")
}

func homeIsRestored(g *guarded) {
	const list = "stat -c '%a %U' /home ~deploy ~deploy/.ssh ~deploy/.ssh/authorized_keys; cat ~deploy/note 2>/dev/null; true"
	g.wantRestored(list, func() string {
		return g.revert("- {copy: {dest: ~/note, content: a}, become: false}\n", "chmod 777 /home ~deploy; chown nobody ~deploy; chmod -R a+w ~deploy/.ssh")
	})
}

// agentHomeIsRestored has a run after which SSH works, but the agent would refuse to serve.
func agentHomeIsRestored(g *guarded) {
	const home = "~deploy/.local/share/volant-agent"
	g.wantRestored("stat -c %a "+home, func() string { return g.lockOut("- shell: chmod g+w " + home + "\n") })
}

// lateWriters are tasks whose processes outlive them, and write when /run/go exists.
const lateWriters = `- shell: (until [ -e /run/go ]; do sleep 0.2; done; touch /etc/late) >/dev/null 2>&1 &
- {shell: "until [ -e /run/go ]; do sleep 0.2; done; touch /etc/late", async: 600, poll: 0}
- {shell: "until [ -e /run/go ]; do sleep 0.2; done; touch ~/late", async: 600, poll: 0, become: false}
`

// processesAreStopped kills a controller, and in one case the agent too, during a command.
func processesAreStopped(g *guarded) {
	const count = "cat /proc/[0-9]*/cmdline 2>/dev/null | grep -c '/run/g[o]'; true"
	for _, command := range []string{"true", "echo $PPID > /run/worker"} {
		run := g.startUntilWaiting(g.command(g.unarmed(markTask + lateWriters + waitTask(command))))
		_ = run.Process.Kill()
		run.end()
		wantVolant(g.Lab, "undo last --check", 2, "would stop it")
		if command != "true" {
			g.sh(`kill -KILL $(cat /run/worker) $(runuser -u deploy -- ~deploy/.local/share/volant-agent/bin/volant-agent status --json | grep -oiP '"pid": *\K\d+')`)
		}

		wantVolant(g.Lab, "undo last", 2, "partly undone", "was stopped")
		g.wantOutput("ls /etc/marker 2>/dev/null; "+count, "0")
	}

	g.Want(g.revert(lateWriters, "true"), 0, 0, "was stopped")
	g.wantOutput(count, "0")
}

func disarmKeepsUndoData(g *guarded) {
	g.kill("", "true")
	run := g.sh(`grep -oP '"run":"\K[^"]+' /var/lib/volant-lockout/*/timer.json`)
	disarm := "agent disarm -i " + g.inventory + " " + g.host + " --run "
	wantVolant(g.Lab, disarm+"20260101-000000-0000", 2, "not armed for")
	wantVolant(g.Lab, disarm+run, 0, "disarmed")
	g.wantKept("", 0, 0)

	wantVolant(g.Lab, "undo "+run+"-revert", 1, "no host has reverted")

	// Without the note, as after a disarm from another controller, only the host knows.
	if err := os.Remove(record.Dir(filepath.Join(g.Home, "state", "records")).Path(run) + ".disarmed"); err != nil {
		g.T.Fatal(err)
	}
	wantVolant(g.Lab, "undo "+run+"-revert", 2, "not undoable")
	wantVolant(g.Lab, "undo "+run, 2, "partly undone")
	g.sh("test ! -e /etc/marker")
}
