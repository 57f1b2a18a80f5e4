package agent

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// newOperator is another controller on the same lab, with a key of its own.
func newOperator(l *harness.Lab, name string) *harness.Lab {
	other := *l
	other.Home = filepath.Join(l.Home, name)
	if err := os.MkdirAll(other.Home, 0o755); err != nil {
		l.T.Fatal(err)
	}
	other.Env = append(append([]string{}, l.Env...), "VOLANT_STATE_DIR="+filepath.Join(other.Home, "state"))
	return &other
}

// enrolledKeys are the keys that every host of the lab serves.
func enrolledKeys(l *harness.Lab, hosts int) (keys []string) {
	l.T.Helper()
	states := agentStates(l, "keys")
	if len(states) != hosts {
		l.T.Fatalf("%d hosts: %v", len(states), states)
	}
	for i, s := range states {
		var of []string
		list, _ := s["controllers"].([]any)
		for _, c := range list {
			of = append(of, c.(map[string]any)["key"].(string))
		}
		if i > 0 && strings.Join(of, " ") != strings.Join(keys, " ") {
			l.T.Fatalf("hosts serve different controllers: %v", states)
		}
		keys = of
	}
	return keys
}

// TestKeys lists the controllers that the agents of an inventory serve. A revoked controller is
// refused, even on an open link, until it logs in over SSH again. After a rotation, a copy of the
// old key gives no access.
func TestKeys(t *testing.T) {
	l := harness.NewLab(t, "process", "2")
	a, b := newOperator(l, "a"), newOperator(l, "b")
	const retry = "VOLANT_RECONNECT=3"
	b.Env = append(b.Env, retry)
	ping := func(who *harness.Lab, code int) {
		t.Helper()
		out, got := who.Run(2*time.Minute, "volant", "adhoc", "-i", l.Inventory(), "-m", "ping", "all")
		if code == 0 {
			who.Want(out, got, 0, "pong")
		} else {
			who.Want(out, got, code, "UNREACHABLE!")
		}
	}
	sshd := func(do string) {
		t.Helper()
		if out, code := l.Run(time.Minute, "volant-lab", "sshd", do, "--dir", l.Dir); code != 0 {
			t.Fatal(out)
		}
	}
	ping(a, 0)
	mine := enrolledKeys(a, 2)
	ping(b, 0)
	both := enrolledKeys(a, 2)
	if len(mine) != 1 || len(both) != 2 {
		t.Fatalf("%v, then %v", mine, both)
	}
	theirs := strings.TrimSpace(strings.Replace(strings.Join(both, " "), mine[0], "", 1))

	t.Run("revoked", func(t *testing.T) {
		a.T, b.T = t, t
		gone := filepath.Join(l.Home, "gone")
		b.PlaybookBackground(t, `
- hosts: all
  gather_facts: false
  tasks:
    - shell: echo started >> `+filepath.Join(l.Home, "started")+`; while [ ! -e `+gone+` ]; do sleep 0.1; done
    - {ping: {}, until: false, retries: 20, delay: 0.1} # until the agent refuses
`, func() {
			testwait.Until(t, "the first task to start on both hosts", func() bool {
				text, _ := os.ReadFile(filepath.Join(l.Home, "started"))
				return strings.Count(string(text), "started") == 2
			})
			out, code := a.Run(time.Minute, "volant", "agent", "keys", "--revoke", theirs, "-i", l.Inventory())
			a.Want(out, code, 0, mine[0])
			if strings.Contains(out, theirs) {
				t.Errorf("still served: %s", out)
			}
			sshd("stop")
			l.File("gone", "")
		}, func(out string, code int) { b.Want(out, code, 4, "unreachable=1") }, "-i", l.Inventory())
		ping(b, 4)
		ping(a, 0) // without SSH
		sshd("start")
		ping(b, 0) // whoever can log in is enrolled again
		if now := enrolledKeys(a, 2); len(now) != 2 {
			t.Errorf("%v are served", now)
		}
	})
	t.Run("rotated", func(t *testing.T) {
		a.T = t
		thief := newOperator(l, "thief")
		thief.T, thief.Env = t, append(thief.Env, retry)
		if err := os.CopyFS(filepath.Join(thief.Home, "state"), os.DirFS(filepath.Join(a.Home, "state"))); err != nil {
			t.Fatal(err)
		}
		sshd("stop")
		ping(thief, 0) // it has the key
		sshd("start")
		out, code := a.Run(time.Minute, "volant", "agent", "keys", "--rotate", "-i", l.Inventory())
		a.Want(out, code, 0)
		if strings.Contains(out, mine[0]) {
			t.Errorf("the old key is served: %s", out)
		}
		sshd("stop")
		ping(thief, 4)
		ping(a, 0)
		sshd("start")
	})
}

// A run installs a second agent while the home of the first is read-only.
func TestRemovalsReachEveryAgentOfALogin(t *testing.T) {
	const play = "- {hosts: all, gather_facts: false, tasks: [copy: {dest: /var/tmp/note, content: '{{ now() }}'}]}"
	l := harness.ParallelHost(t)
	out, code := l.Playbook(play)
	l.Want(out, code, 0)
	hostOutput(t, l, "mount --bind /home /home && mount -o remount,bind,ro /home")
	out, code = newOperator(l, "other").Playbook(play)
	l.Want(out, code, 0)
	hostOutput(t, l, "mount -o remount,bind,rw /home")

	authorized := func() int {
		const list = `for home in /home/deploy/.local/share/volant-agent* /var/tmp/volant-agent-*; do
			runuser -u deploy -- $home/bin/volant-agent keys --home $home || exit; done`
		return strings.Count(hostOutput(t, l, list), "serves ")
	}
	if got := authorized(); got != 2 {
		t.Fatalf("expected two agents with a controller, got %d", got)
	}
	out, code = volantAgent(l, "status")
	l.Want(out, code, 0, "another agent is")

	out, code = volantAgent(l, "drop-undo", "all")
	l.Want(out, code, 0, "2 runs")

	out, code = volantAgent(l, "keys", "--revoke", "all")
	l.Want(out, code, 0)
	if got := authorized(); got != 0 {
		t.Errorf("expected no agent with a controller, got %d", got)
	}
}
