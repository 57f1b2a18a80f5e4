package agent

import (
	"encoding/json"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"volant/controller/engine/watch/listen"
	"volant/e2e/harness"
	"volant/internal/jobenv"
	"volant/internal/testkit/testwait"
	"volant/wire"
)

// watching runs a job with `watch` on one host, and listens to its hints as a server does.
type watching struct {
	*harness.Lab
	inventory string

	mu   sync.Mutex
	last listen.Line
}

func (w *watching) listen() {
	t := w.T
	t.Helper()
	cmd := exec.CommandContext(t.Context(), filepath.Join(w.Bin, "volant"), "agent", "listen", "--scope=job", "-i", w.inventory)
	cmd.Env, cmd.Dir = w.Env, w.Home
	_, err := cmd.StdinPipe() // it runs while that is open
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	go func() { // ends with the command
		for in := json.NewDecoder(out); ; {
			var line listen.Line
			if in.Decode(&line) != nil {
				return
			}
			w.mu.Lock()
			w.last = line
			w.mu.Unlock()
		}
	}()
}

func (w *watching) wantHint(what string, ok func(wire.Hint) bool) {
	w.T.Helper()
	var line listen.Line
	if !testwait.Poll(2*time.Minute, func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		line = w.last
		return line.Hint != nil && ok(*line.Hint)
	}) {
		w.T.Fatalf("expected %s, got %+v %s\n%s", what, line.Hint, line.Problem, w.MustExec("h1", "journalctl -n 30 -u 'volant-agent-watch-*' || true"))
	}
}

func (w *watching) run(root bool, playbook string, args ...string) string {
	w.T.Helper()
	env := append(slices.Clone(w.Env), jobenv.Watch+"=job")
	if root {
		env = append(env, jobenv.WatchAsRoot+"=true")
	}
	out, code := w.RunEnv(env, 3*time.Minute, "volant", append([]string{"playbook", "-i", w.inventory, w.File("site.yml", playbook)}, args...)...)
	w.Want(out, code, 0)
	return out
}

func changed(name string) func(wire.Hint) bool {
	return func(h wire.Hint) bool {
		return h.Serial != 0 && len(h.Changed) == 1 && h.Changed[0].Name == name
	}
}

func TestRootWatcher(t *testing.T) {
	l := harness.ParallelHost(t)
	w := &watching{Lab: l, inventory: filepath.Join(l.Dir, "inventory-ops.ini")}
	const site = `- hosts: all
  gather_facts: false
  become: true
  tasks:
  - copy: {dest: /etc/public, content: a, mode: "644"}
  - copy: {dest: /root/private, content: a, mode: "600"}
`
	const files = `find /etc/systemd/system /usr/local/sbin /var/lib -maxdepth 2 -name 'volant*-watch-*'`
	const identity = `stat -c '%i %z' $(` + files + `); systemctl show -p MainPID $UNIT`
	unit := "UNIT=volant-agent-watch-" + strings.TrimSpace(l.MustExec("h1", "id -u ops")) + "; "
	covered := func(h wire.Hint) bool {
		return h.Root && h.Watched == 2 && h.NotWatched == 0 && len(h.Unwatched) == 0 && h.Serial == 0
	}
	uncovered := func(h wire.Hint) bool { return !h.Root && h.Watched == 1 && h.NotWatched == 1 }
	apply := func() {
		t.Helper()
		if out := w.run(true, site); strings.Contains(out, "root watcher") {
			t.Fatalf("expected no warning:\n%s\n%s", out, l.MustExec("h1", "journalctl -n 30"))
		}
		w.wantHint("both files to be watched", covered)
	}

	w.run(false, site)
	w.run(true, site, "--check")
	w.listen()
	w.wantHint("the private file not to be watched", uncovered)
	l.Within("h1", files, "", 0)
	out := w.run(true, "- hosts: all\n  gather_facts: false\n  tasks: [{command: 'true', args: {removes: /root/private}}]\n", "-e", "ansible_become_password=wrong", "--tags=all")
	l.Want(out, 0, 0, "Cannot update the root watcher on h1")

	apply()
	before := l.MustExec("h1", unit+identity)
	apply()
	l.Within("h1", unit+identity, strings.TrimSpace(before), 0)

	l.MustExec("h1", "sed -i s/a/b/ /root/private")
	w.wantHint("a hint for the private file", changed("/root/private"))
	w.run(true, site, "--check")
	w.wantHint("the check to clear the hint", covered)

	l.MustExec("h1", unit+"systemctl stop $UNIT; echo c >/root/private")
	w.wantHint("a stopped service to watch nothing", uncovered)
	out, code := l.Run(2*time.Minute, "volant-lab", "reboot", "--dir", l.Dir, "h1")
	l.Want(out, code, 0)
	out, code = l.Run(time.Minute, "volant", "adhoc", "-i", w.inventory, "-m", "ping", "all")
	l.Want(out, code, 0)
	w.wantHint("a hint after the reboot", changed("/root/private"))

	// A program that differs from the agent's is replaced.
	l.MustExec("h1", unit+"p=/usr/local/sbin/$UNIT; cp $p $p.new && echo >>$p.new && mv $p.new $p && systemctl restart $UNIT")
	apply()
	l.Within("h1", unit+"cmp /proc/$(systemctl show -p MainPID --value $UNIT)/exe $(find ~ops -path '*/bin/volant-agent') && echo same", "same", 0)

	w.run(false, site)
	w.wantHint("the job to leave the root watcher", uncovered)
	l.Eventually("h1", files, "")

	apply()
	out, code = l.Run(time.Minute, "volant", "agent", "uninstall", "-i", w.inventory)
	l.Want(out, code, 0)
	l.Eventually("h1", files+"; pgrep -f '[r]oot-watch serve'", "")
}

func TestRunRegistersWhatItManages(t *testing.T) {
	l := harness.ParallelHost(t)
	w := &watching{Lab: l, inventory: l.Inventory()}
	l.File("files/tree/sub/b", "b")
	l.File("a.j2", "a")
	const site = `- hosts: all
  become: true
  tasks:
  - file: {path: /srv/app, state: directory}
  - template: {src: a.j2, dest: /srv/app}
  - copy: {src: tree, dest: /srv/app}
  - file: {path: /srv/app/log, state: touch}
  - lineinfile: {path: "~/{{ item }}", line: x, create: true}
    loop: [one, two]
    become: false
  - replace: {path: ~deploy/two, regexp: absent}
  - tempfile: {}
    register: tmp
  - stat: {path: /etc/passwd}
  - service: {name: ssh, state: started}
    tags: service
  - user: {name: app}
  - package: {name: [sudo]}
  - {name: Build, shell: "true"}
  - {name: Report, copy: {dest: "{{ playbook_dir }}/report", content: x}, delegate_to: localhost, become: false}
`
	all := func(h wire.Hint) bool {
		return h.Serial == 0 && h.Watched == 10 && h.NotWatched == 2 && h.Unwatched[0].Resource.Name == "copy: Report" && h.Unwatched[1].Resource.Name == "shell: Build"
	}
	w.run(false, site)
	w.listen()
	w.wantHint("ten watched resources and two tasks that are not", all)
	for _, name := range []string{"/srv/app/a.j2", "/srv/app/tree/sub/b", "/home/deploy/two"} {
		l.MustExec("h1", "echo line >>/srv/app/log; echo edit >>"+name)
		w.wantHint("a hint for only "+name, changed(name))
		w.run(false, site, "--check")
		w.wantHint("the check to register the same resources", all)
	}
	w.run(false, site, "--tags=service")
	l.MustExec("h1", "rm /srv/app/log")
	w.wantHint("a run with tags to keep the other resources", changed("/srv/app/log"))
	w.run(false, "- hosts: all\n  tasks: []\n")
	w.wantHint("a complete run to replace the set", func(h wire.Hint) bool { return h.Registered && h.Watched+h.NotWatched == 0 })
}
