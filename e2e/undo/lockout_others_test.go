package undo

import (
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const waitingForRun = "is armed for another run"

// waitAndSucceed expects a run that sets the marker to wait for the host's timer, and to succeed after the revert.
func (g *guarded) waitAndSucceed(args []string) {
	g.T.Helper()
	g.setDeadline(time.Minute)
	run := g.command(args).start()
	run.waitForOutput(waitingForRun)
	g.setDeadline(0)
	out, code := run.end()
	g.Want(out, code, 0, g.host+" reverted run ", "changed=1")
	g.wantKept(out, code, 0)
}

func TestTimerOfAnotherRun(t *testing.T) {
	onHosts(t, []lockoutCase{
		{"later runs fail if the deadline is far, and wait if it is near", func(g *guarded) {
			g.kill("", "true")
			killed := runIDs(g.Lab)[0]
			const ignored = "- {file: {path: /run/touched, state: touch}, ignore_errors: true}\n"
			for _, args := range [][]string{
				g.unarmed(ignored),
				g.args(ignored),
				g.unarmed(ignored, "--check"),
				g.unarmed(ignored, "-i", filepath.Join(g.Dir, "inventory-ops.ini")),
				g.unarmed(ignored, "-e", "ansible_user=root", "-e", "volant_agent=transient"),
				{"undo", killed},
			} {
				out, code := g.Run(time.Minute, "volant", args...)
				g.Want(out, code, 2, "the host is armed for run "+killed)
			}
			g.wantOutput("ls /run/touched 2>/dev/null; ls /var/lib/volant-lockout/*/identity | wc -l", "1")
			g.waitAndSucceed(g.unarmed(markTask))
		}},
		{"a later armed run waits for the revert", func(g *guarded) {
			g.kill("", "true")
			g.waitAndSucceed(g.args(markTask))
		}},
		{"a later run waits for a healthy one", func(g *guarded) {
			g.within = time.Minute
			first := g.startUntilWaiting(g.command(g.args(markTask + waitTask("true"))))
			second := g.command(g.args(markTask)).start()
			second.waitForOutput(waitingForRun)
			g.sh("touch /run/go")
			for _, run := range []*started{first, second} {
				out, code := run.end()
				g.Want(out, code, 0)
			}
			g.wantKept("", 0, 0)
		}},
	}, []lockoutCase{
		{"timer that is armed during a task", func(g *guarded) {
			task := strings.Replace(waitTask("true"), "/run/go", "/run/end", 1) + "  ignore_errors: true\n"
			run := g.startUntilWaiting(g.command(g.unarmed(task, "-e", "ansible_user=root")))
			g.kill("", "true")
			g.setDeadline(time.Minute)
			g.sh("touch /run/end")
			run.waitForOutput(waitingForRun)
			g.setDeadline(0)
			out, code := run.end()
			g.Want(out, code, 2, "another run armed the host during this task")
			g.waitForGuards()
			g.sh("rm -rf /var/lib/volant-lockout")
		}},
		{"timer that is armed between tasks", func(g *guarded) {
			resume := filepath.Join(g.Home, "resume")
			run := g.command(g.unarmed("- ping:\n- {wait_for: {path: " + resume + "}, delegate_to: localhost, become: false}\n- file: {path: /run/touched, state: touch}\n")).start()
			run.waitForOutput("TASK [wait_for]")
			g.kill("", "true")
			g.File("resume", "")
			out, code := run.end()
			g.Want(out, code, 2, "the host is armed for run ")
			g.sh("test ! -e /run/touched")
			g.setDeadline(0)
			g.wantReverted()
		}},
	})
}
