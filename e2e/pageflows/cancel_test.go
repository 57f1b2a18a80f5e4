package pageflows

import (
	"testing"
	"time"

	"volant/e2e/harness"
)

// migration writes its progress to /run/steps. Its first task waits for /run/continue.
const migration = `- hosts: all
  gather_facts: false
  become: true
  tasks:
    - name: Migrate
      shell: echo $$ >/run/migration; echo start >>/run/steps; until [ -e /run/continue ]; do sleep 0.2; done; echo end >>/run/steps
    - name: Switch
      shell: echo switch >>/run/steps
`

const (
	printSteps     = "xargs </run/steps"
	printMigration = "test -e /proc/$(cat /run/migration) && echo running || echo ended"
)

func TestCancelWhileAHostIsCutOff(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	l := harness.NewLab(t, "systemd", "2")
	s := newSite(l, migration, "", "")
	setLink := func(state string) {
		out, code := l.Run(time.Minute, "volant-lab", "shape", "--dir", l.Dir, "h2", state)
		l.Want(out, code, 0)
	}

	run := s.job(s.admin).Press("Run")
	l.Eventually("h1", printSteps, "start")
	l.Eventually("h2", printSteps, "start")
	run.Await("Migrate")
	setLink("--down")
	run.Press("Cancel").AwaitState("Canceled")

	run.Await("1 host did not confirm that the task has stopped: h2.").ExpectNo("All hosts have stopped")
	l.Within("h1", printMigration, "ended", 0)
	l.Within("h2", printMigration, "running", 0)
	s.host("h1").AwaitState("Unknown")
	s.host("h2").AwaitState("Unknown")

	// The host returns and finishes its task, but the canceled run gives it no other.
	setLink("--up")
	l.MustExec("h1", "touch /run/continue")
	l.MustExec("h2", "touch /run/continue")
	l.Eventually("h2", printMigration, "ended")
	before := l.MustExec("h2", printSteps)
	if before != "start end" && before != "start" { // its agent may have given up the task
		t.Fatalf("expected h2 to stop after its first task, got the steps %q", before)
	}

	run.Follow("Rerun on 2 unfinished hosts").Press("Run").AwaitState("Changed").Expect("2 changed")
	l.Within("h1", printSteps, "start start end switch", 0)
	l.Within("h2", printSteps, before+" start end switch", 0)
	s.host("h2").AwaitState("In sync")
}
