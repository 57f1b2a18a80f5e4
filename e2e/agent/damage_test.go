package agent

import (
	"maps"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
)

// damagePlay needs the agent's program for a background job.
const damagePlay = `
- hosts: all
  gather_facts: false
  tasks:
    - shell: echo ran >> /tmp/ran
    - {command: "true", async: 60, poll: 1}
`

// damages are scripts that run in the agent's home, with its process ID in $pid.
var damages = []struct{ name, script string }{
	{"stopped", "kill -STOP $pid"},
	{"program missing", "rm bin/*"},
	{"program truncated", `f=$(readlink -f bin/volant-agent); cp -p $f new; truncate -s 1M new; mv new $f`},
	{"killed, program empty", `f=$(readlink -f bin/volant-agent); cp -p $f new; truncate -s 0 new; mv new $f; kill -KILL $pid`},
	{"stale socket", "rm link; touch link"},
	{"record damaged", "echo '{' > agent.json; echo '[' > keys"},
	{"stopped, state damaged", "kill -STOP $pid; " + damageState},
	{"killed, state damaged", damageState + "; : > host; kill -KILL $pid"},
}

const damageState = `for f in key keys port *.json journal/*; do head -c 100 /dev/urandom > $f; done`

func TestNextRunReplacesADamagedAgent(t *testing.T) {
	for _, login := range []struct{ name, inventory, home, listen string }{
		{"user through SSH", "inventory.ini", "/home/deploy/.local/share/volant-agent", "none"},
		{"root in a unit", "inventory-root.ini", "/var/lib/volant-agent", ""},
	} {
		t.Run(login.name, func(t *testing.T) {
			l := harness.ParallelHost(t)
			l.Env = append(l.Env, "VOLANT_AGENT_LISTEN="+login.listen)
			inventory, play := filepath.Join(l.Dir, login.inventory), l.File("damage.yml", damagePlay)
			reference, code := l.Run(3*time.Minute, filepath.Join(harness.Reference(t), "bin", "ansible-playbook"), "-i", inventory, play)
			l.Want(reference, code, 0)

			for _, damage := range damages {
				out, code := l.Run(time.Minute, "volant", "adhoc", "-i", inventory, "h1", "-m", "copy", "-a", "dest=/tmp/undone content=x")
				l.Want(out, code, 0, "CHANGED")
				run := lastRunID(l)
				l.MustExec("h1", "set -e; rm /tmp/ran; cd "+login.home+`; pid=$(sed -n 's/.*"pid": \([0-9]*\).*/\1/p' agent.json); `+damage.script)

				begin := time.Now()
				out, code = l.Run(3*time.Minute, "volant", "playbook", "-i", inventory, play)
				t.Logf("%s: the run took %v", damage.name, time.Since(begin).Round(time.Millisecond))
				if code != 0 || !maps.Equal(harness.Recap(out), harness.Recap(reference)) {
					t.Fatalf("%s: expected the recap %v, got:\n%s", damage.name, harness.Recap(reference), out)
				}
				if ran := l.MustExec("h1", "cat /tmp/ran"); ran != "ran" {
					t.Errorf("%s: expected the command to run once, got %q", damage.name, ran)
				}

				out, _ = l.Run(time.Minute, "volant", "undo", run, "--yes")
				if _, code := l.Exec("h1", "test -e /tmp/undone"); code == 0 {
					t.Fatalf("%s: expected the earlier run to be undone:\n%s", damage.name, out)
				}
			}
		})
	}
}

// lastRunID returns the ID of the latest run.
func lastRunID(l *harness.Lab) string {
	l.T.Helper()
	out, code := l.Run(time.Minute, "volant", "runs", "--json")
	l.Want(out, code, 0, `"run"`)
	_, rest, _ := strings.Cut(out, `"run"`)
	return strings.Split(rest, `"`)[1]
}
