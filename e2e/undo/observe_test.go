package undo

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// wantLine fails unless one line of out has all texts.
func wantLine(t *testing.T, out string, texts ...string) {
	t.Helper()
	for line := range strings.Lines(out) {
		found := true
		for _, text := range texts {
			found = found && strings.Contains(line, text)
		}
		if found {
			return
		}
	}
	t.Errorf("expected a line with %q in:\n%s", texts, out)
}

// gate is a directory through which a test holds a command in the middle of its work.
type gate string

// wait is the shell code that waits at the gate.
func (g gate) wait() string {
	return fmt.Sprintf("touch %s/reached; while [ -d %[1]s ] && [ ! -e %[1]s/open ]; do sleep 0.05; done", g)
}

func (g gate) reached(t *testing.T) {
	t.Helper()
	testwait.Until(t, "the command to reach the gate", func() bool {
		_, err := os.Stat(string(g) + "/reached")
		return err == nil
	})
}

func (g gate) open(t *testing.T) { putFile(t, string(g)+"/open", "") }

func TestCommandsAndPythonModulesAreUndone(t *testing.T) {
	t.Parallel()
	l, root := trackedLab(t, "1")
	outside := t.TempDir()
	putFile(t, root+"/conf", "port 1\n")
	putFile(t, root+"/old/kept", "kept\n")
	putFile(t, outside+"/a.ini", "[s]\nk = 1\n")
	collections := "ANSIBLE_COLLECTIONS_PATH=" + os.Getenv("VOLANT_TEST_COLLECTIONS")
	l.Env = append(l.Env, collections)
	edit := fmt.Sprintf(`
- hosts: all
  tasks:
    - community.general.ini_file: {path: %[1]s/a.ini, section: s, option: k, value: "2"}
    - community.general.ini_file: {path: %[1]s/new/b.ini, section: s, option: k, value: "2"}
`, outside)
	putFile(t, outside+"/same.ini", "[s]\nk = 2\n")
	applyPlay(l, "- hosts: all\n  tasks:\n    - community.general.ini_file: {path: "+outside+"/same.ini, section: s, option: k, value: '2'}\n    - {command: 'true', changed_when: false}\n")
	if logs, _ := l.Exec("h1", "find "+l.Dir+" -path '*/undo/*'"); logs != "" {
		t.Errorf("converged run: expected an empty store, got %s", logs)
	}
	run := applyPlay(l, edit)
	if logs, _ := l.Exec("h1", "find "+l.Dir+" -path '*/undo/*'"); !strings.Contains(logs, "/undo/") {
		t.Errorf("expected a log in the store, got %q", logs)
	}
	wantFile(t, outside+"/a.ini", "[s]\nk = 2\n")
	wantVolant(l, "undo "+run, 0, "undone: h1")
	wantFile(t, outside+"/a.ini", "[s]\nk = 1\n")
	wantFile(t, outside+"/new", absent)

	run = applyPlay(l, fmt.Sprintf(`
- hosts: all
  tasks:
    - shell: cd %[1]s; sed -i s/1/2/ conf; mv old new; echo more >> new/kept; echo ns > resolv.conf
    - raw: echo raw > %[1]s/raw
`, root))
	wantLine(t, wantVolant(l, "undo --check --diff "+run, 2, "-port 2", "+port 1"), root+"/conf", "observed")
	wantVolant(l, "undo "+run, 2, "partly undone: h1", "effects are unknown", "command `echo raw > ")
	for name, want := range map[string]string{"conf": "port 1\n", "old/kept": "kept\n", "new": absent, "raw": absent, "resolv.conf": "ns\n"} {
		wantFile(t, root+"/"+name, want)
	}
}

func TestOverlappingChangesStay(t *testing.T) {
	t.Parallel()
	l, root := trackedLab(t, "1")
	task := func(text string) string { return "- hosts: all\n  tasks:\n    - " + text + "\n" }

	g, before := gate(t.TempDir()), runIDs(l)
	other := l.File("other.yml", task("copy: {dest: "+root+"/second, content: second}"))
	var second string
	l.PlaybookBackground(t, task("shell: echo first > "+root+"/first; "+g.wait()), func() {
		g.reached(t)
		first := runIDs(l)
		wantVolant(l, "playbook -i "+l.Inventory()+" "+other, 0)
		second = newRun(l, first)
		g.open(t)
	}, func(out string, code int) { l.Want(out, code, 0) })
	wantLine(t, wantVolant(l, "undo "+newRun(l, append(before, second)), 2), root+"/second", "at the same time")
	wantFile(t, root+"/first", "first\n")
	wantFile(t, root+"/second", "second")
	wantVolant(l, "undo "+second, 0)
	wantFile(t, root+"/second", absent)

	job := gate(t.TempDir())
	run := applyPlay(l, fmt.Sprintf(`
- hosts: all
  tasks:
    - shell: %[2]s; echo job > %[1]s/job; touch %[3]s/written
      async: 60
      poll: 0
    - shell: touch %[3]s/open; until [ -e %[3]s/written ]; do sleep 0.02; done
`, root, job.wait(), job))
	wantLine(t, wantVolant(l, "undo "+run, 2, "background job"), root+"/job", "at the same time")
	wantFile(t, root+"/job", "job\n")
}

func TestParallelTasksOnOneHostStay(t *testing.T) {
	t.Parallel()
	l, root := trackedLab(t, "2")
	run := applyPlay(l, fmt.Sprintf(`
- hosts: all
  tasks:
    - shell: cd %s; echo x > {{ inventory_hostname }}; until [ -e h1 ] && [ -e h2 ]; do sleep 0.02; done
      delegate_to: h1
`, root))
	wantVolant(l, "undo "+run, 2, "at the same time")
	wantFile(t, root+"/h1", "x\n")
	wantFile(t, root+"/h2", "x\n")
}

// The old state is saved while the program runs.
func TestProgramThatKillsTheAgentIsUndone(t *testing.T) {
	t.Parallel()
	harness.WithEnoughTime(t, "the old state to be saved", func(seconds int) bool {
		l, root := trackedLab(t, "1")
		putFile(t, root+"/conf", "port 1\n")
		out, code := l.Playbook(fmt.Sprintf("- hosts: all\n  tasks:\n    - shell: sed -i s/1/2/ %s/conf; sleep %d; kill -9 $PPID\n", root, seconds))
		l.Want(out, code, 2, "The agent on this host stopped")
		wantFile(t, root+"/conf", "port 2\n")

		out, code = volant(l, "undo", "last")
		if text, err := os.ReadFile(root + "/conf"); err == nil && string(text) == "port 2\n" {
			t.Log(out)
			return false
		}

		l.Want(out, code, 2, "partly undone: h1")
		wantFile(t, root+"/conf", "port 1\n")
		return true
	})
}

func TestChangeOfAnotherProcessStays(t *testing.T) {
	l := harness.ParallelHost(t)
	sh := func(line string) string {
		out, code := l.Exec("h1", line)
		l.Want(out, code, 0)
		return out
	}
	var out string
	harness.WithEnoughTime(t, "samples of the waiting task", func(seconds int) bool {
		pause := fmt.Sprintf("sleep %d; ", seconds)
		sh("rm -rf /run/gate /etc/service /etc/shell")
		sh("mkdir /run/gate; echo 1 > /etc/ours; echo 1 > /etc/theirs")
		before, g := runIDs(l), gate("/run/gate")
		l.PlaybookBackground(t, `
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - shell: sed -i s/1/2/ /etc/ours; systemctl mask spare.service; `+g.wait()+"\n", func() {
			// Without fanotify, the agent needs a sample of the waiting task before and after.
			sh("until [ -e /run/gate/reached ]; do sleep 0.02; done; " + pause + "sed -i s/1/2/ /etc/theirs")
			sh("systemd-run --wait --quiet cp /etc/theirs /etc/service; echo 2 > /etc/shell; " + pause + "touch /run/gate/open")
		}, func(out string, code int) { l.Want(out, code, 0) })

		out = wantVolant(l, "undo "+newRun(l, before), 2)
		return strings.Count(out, "changed by another process") >= 3
	})

	for _, name := range []string{"/etc/theirs", "/etc/service", "/etc/shell"} {
		wantLine(t, out, name, "changed by another process")
	}
	if got := sh("cd /etc; cat ours theirs service shell; find systemd -name spare.service"); got != "1\n2\n2\n2\n" {
		t.Errorf("expected only the task's changes to be undone, got %q", got)
	}

	sh(`cd /root; mkdir -p p/DEBIAN; for name in byhand shared; do
		printf "Package: $name\nVersion: 1\nArchitecture: all\nMaintainer: a\nDescription: a\n" > p/DEBIAN/control; dpkg-deb -b p $name.deb; done`)
	wantOthersToOutlastABusyCommand(t, l)
	wantLaterRunToStopTheUndo(t, l)
}

const playAsRoot = "- hosts: all\n  become: true\n  gather_facts: false\n  tasks:\n"

func wantOthersToOutlastABusyCommand(t *testing.T, l *harness.Lab) {
	state := onSystemdHost(l, hostState)
	l.File("edit.sh", "#!/bin/sh\necho script > /etc/scripted\n")
	before := runIDs(l)
	l.PlaybookBackground(t, playAsRoot+`
    - script: edit.sh
    - command: update-alternatives --install /etc/spare spare /bin/true 1
    - shell: echo {{ item }} > /etc/ours; until [ -e /run/gate/done{{ item }} ]; do echo > /run/gate/busy{{ item }}; done
      loop: [1, 2]
`, func() {
		const meanwhile = "until [ -e /run/gate/busy%d ]; do sleep 0.02; done; %s; touch /run/gate/done%[1]d"
		onSystemdHost(l, fmt.Sprintf(meanwhile, 1, "dpkg -i /root/byhand.deb"))
		onSystemdHost(l, fmt.Sprintf(meanwhile, 2, "echo 3 | tee /etc/admin.conf /etc/theirs; groupadd visitors; systemd-run --wait --quiet touch /etc/state"))
	}, func(out string, code int) { l.Want(out, code, 0) })

	out := wantVolant(l, "undo "+newRun(l, before), 2)
	left := slices.DeleteFunc(changedSince(l, state), func(name string) bool { return strings.HasSuffix(name, "-") })
	if want := []string{"/etc/admin.conf", "/etc/group", "/etc/gshadow", "/etc/state", "/etc/theirs", "byhand"}; !slices.Equal(left, want) {
		t.Errorf("expected only %q to stay, got %q:\n%s", want, left, out)
	}
}

func wantLaterRunToStopTheUndo(t *testing.T, l *harness.Lab) {
	const shared = `
    - apt: {name: shared}
    - {user: {name: both}, no_log: true}
    - file: {path: /srv/both, state: directory}
    - copy: {dest: /etc/systemd/system/both.service, content: "[Service]\nExecStart=/bin/sleep 1d\n[Install]\nWantedBy=multi-user.target\n"}
    - service: {name: both, state: started, enabled: true}
`
	apply := func(name, text string) string {
		before := runIDs(l)
		wantVolant(l, "playbook -i "+l.Inventory()+" "+l.File(name, playAsRoot+text), 0)
		return newRun(l, before)
	}
	const install = "    - apt: {deb: /root/shared.deb}" + shared
	first := apply("first.yml", install)
	apply("first.yml", install)
	wantVolant(l, "undo --check "+first, 0)

	const more = shared + "    - file: {path: /srv/second, state: directory}\n"
	for range 2 { // the second run is read ahead
		second := apply("second.yml", more)
		out := wantVolant(l, "undo "+first, 2, "left alone: h1")
		for _, name := range []string{"package shared", "user both", "/srv/both", "both.service"} {
			wantLine(t, out, "something newer depends on it", name, second)
		}
		onSystemdHost(l, "dpkg -s shared && id both && test -d /srv/both && systemctl is-active both && systemctl is-enabled both")
		wantVolant(l, "undo "+second, 0)
	}
	wantVolant(l, "undo "+first, 0)
}
