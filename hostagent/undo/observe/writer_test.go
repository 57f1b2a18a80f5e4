package observe

import (
	"bufio"
	"os"
	"os/exec"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"volant/internal/testkit/testwait"
)

// unrelatedShell starts a shell that does not descend from this process. The result runs a line in it.
func (r *rig) unrelatedShell() func(line string) {
	commands, in, err := os.Pipe()
	r.must(err)
	answers, out, err := os.Pipe()
	r.must(err)
	cmd := exec.CommandContext(r.t.Context(), "sh", "-c", "sh <&3 &")
	cmd.Dir, cmd.Stdout, cmd.ExtraFiles = r.dir, out, []*os.File{commands}
	r.must(cmd.Run())
	r.t.Cleanup(func() { // the shell ends with its input
		for _, f := range []*os.File{commands, in, answers, out} {
			_ = f.Close()
		}
	})
	lines := bufio.NewReader(answers)
	run := func(line string) {
		_, err := in.WriteString(line + "; echo\n")
		r.must(err)
		_, err = lines.ReadString('\n')
		r.must(err)
	}
	run("sleep 0.02") // it is older than the window by a clock tick
	return run
}

// beginIdentifying opens a window that is told who writes.
func (r *rig) beginIdentifying() (*Window, *watch) {
	w := r.begin()
	watch := w.spans[0].tree.watch
	if watch == nil || watch.source != (fanotify{}) {
		w.End()
		r.t.Skip("needs root and fanotify")
	}
	return w, watch
}

func TestChangesOfOtherProcessesAreUnrestorable(t *testing.T) {
	r := newRig(t, "echo 1 > ours; echo 1 > theirs; echo 1 > both")
	unrelatedShell := r.unrelatedShell()
	w, _ := r.beginIdentifying()
	r.sh("sed -i s/1/2/ ours both")
	unrelatedShell("echo 2 > theirs; echo 3 >> both")
	r.sh("mkfifo ../out/done; ( (sleep 0.02; echo 2 > orphan; echo > ../out/done) & ); cat ../out/done")
	const other = `changed by another process ("sh")`
	r.expect(w.End(), map[string]string{"ours": "", "orphan": "", "theirs": other, "both": other})
	r.expect(r.observe("echo 3 > theirs"), map[string]string{"theirs": ""})
}

func TestWritersAreIdentifiedAfterTheirExit(t *testing.T) {
	r := newRig(t, "echo 1 > ours; echo 1 > theirs")
	unrelatedShell := r.unrelatedShell()
	w, watch := r.beginIdentifying()
	watch.mu.Lock() // no event is read before the writers are gone
	known := watch.writers.lineage != nil
	r.sh("sed -i s/1/2/ ours; true")
	unrelatedShell("sh -c 'sed -i s/1/2/ theirs; mkdir d; touch d/e'")
	watch.mu.Unlock()
	found := w.End()
	if !known {
		t.Skip("needs root and the host's namespaces")
	}
	const other = "changed by another process"
	r.expect(found, map[string]string{"ours": "", "theirs": other, "d": other, "d/e": other})
}

func TestChangesWhileTheTaskWritesNothingAreUnrestorable(t *testing.T) {
	for wait, want := range map[string]map[string]string{
		"read line < ../out/fifo":                       {"ours": "", "late": "", "theirs": inferred, "new": inferred, "gone": inferred},
		"until [ -e ../out/open ]; do sleep 0.03; done": {"ours": "", "late": "", "theirs": inferred, "new": inferred},
	} {
		r := newRig(t, "echo 1 | tee ours theirs gone; mkfifo ../out/fifo")
		r.useWatch("inotify")
		unrelatedShell, w := r.unrelatedShell(), r.begin()
		watch := w.spans[0].tree.watch
		task := exec.CommandContext(t.Context(), "sh", "-c", "sed -i s/1/2/ ours; touch ../out/waits; "+wait+"; cp ours late")
		task.Dir = r.dir
		r.must(task.Start())
		sampled := func() bool {
			_, err := os.Stat(r.dir + "/../out/waits")
			watch.mu.Lock()
			defer watch.mu.Unlock()
			now, ok := sampleActivity(watch.inference.since)
			return err == nil && ok && !now.awake && now.writes == watch.inference.last.writes && len(watch.inference.changed) == 0 && (want["gone"] == "" || now == watch.inference.last)
		}
		testwait.Until(t, "a sample of the waiting task", sampled)
		unrelatedShell("sed -i s/1/2/ theirs; echo 2 > new")
		if want["gone"] != "" {
			unrelatedShell("rm gone")
		}
		watch.foreignChanges() // reads the events
		testwait.Until(t, "the changes to be attributed", sampled)
		unrelatedShell("touch ../out/open; echo 1<> ../out/fifo")
		r.must(task.Wait())
		r.expect(w.End(), want)
	}
}

func TestChangesBesideATaskThatNeverSleepsAreUnrestorable(t *testing.T) {
	r := newRig(t, "echo 1 | tee ours theirs")
	r.useWatch("inotify")
	unrelatedShell, w := r.unrelatedShell(), r.begin()
	watch := w.spans[0].tree.watch
	task := exec.CommandContext(t.Context(), "sh", "-c", "until [ -e ../out/open ]; do :; done; rm ours")
	task.Dir = r.dir
	r.must(task.Start())
	w.Started(task.Process.Pid)
	testwait.Until(t, "a sample of the running task", func() bool {
		watch.mu.Lock()
		defer watch.mu.Unlock()
		return watch.inference.last.program
	})
	unrelatedShell("sed -i s/1/2/ theirs; touch ../out/open")
	r.must(task.Wait())
	r.expect(w.End(), map[string]string{"ours": "", "theirs": inferred})
}

func TestOnlyARunningProcessPreventsASample(t *testing.T) {
	r := newRig(t, "true")
	w := r.begin()
	defer w.End()
	if w.spans[0].busy() {
		t.Error("expected a task without a process not to be busy")
	}
	for script, want := range map[string]bool{"while :; do :; done": true, "exec sleep 600": false} {
		task := exec.CommandContext(t.Context(), "sh", "-c", script)
		r.must(task.Start())
		w.Started(task.Process.Pid)
		testwait.Until(t, "the state of "+script, func() bool { return w.spans[0].busy() == want })
		r.must(task.Process.Kill())
		_ = task.Wait() // it was killed
		if w.spans[0].busy() {
			t.Errorf("expected the task not to be busy after %q has ended", script)
		}
	}
}

func TestSlowTaskKeepsItsOwnChanges(t *testing.T) {
	r := newRig(t, "echo 1 | tee a b c d")
	r.useWatch("inotify")
	const pause = "; sleep 0.05; "
	steps := []string{"true", "sed -i s/1/2/ a", ": > b", "rm c", "chmod 600 d", "cp a e", "(sleep 0.05; echo 2) > f", "mv e g", "true"}
	r.expect(r.observe(strings.Join(steps, pause)), map[string]string{"a": "", "b": "", "c": "", "d": "", "f": "", "g": ""})
}

// TestMountedFilesAreNotTakenForChanges runs itself in a mount namespace.
func TestMountedFilesAreNotTakenForChanges(t *testing.T) {
	if os.Getenv("VOLANT_TEST_CHILD") == "" {
		if os.Geteuid() != 0 {
			t.Skip("needs root")
		}
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
		cmd.Env, cmd.SysProcAttr = append(os.Environ(), "VOLANT_TEST_CHILD=1"), &unix.SysProcAttr{Unshareflags: unix.CLONE_NEWNS}
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "--- PASS") {
			t.Fatalf("%v: %s", err, out)
		}
		return
	}
	r := newRig(t, "mkdir d ../out/d; touch d/hidden ../out/d/data file ../out/file")
	defer r.sh("umount d file")
	const mounted = "mounted or unmounted"
	r.expect(r.observe("mount --bind ../out/d d; mount --bind ../out/file file"), map[string]string{"d/hidden": mounted, "d/data": mounted})
	r.expect(r.observe("echo 1 > ../out/file; echo 1 > ../out/d/data"), map[string]string{"file": "", "d/data": ""})

	r = newRig(t, "echo 1 > a; mount --bind . .; mount -o remount,bind,ro $PWD")
	defer func() { r.must(unix.Unmount(r.dir, 0)) }()
	r.expect(r.observe("true"), nil)
	if kept := r.trees[r.dir].fileBytes; kept != 0 {
		t.Errorf("read-only directory: expected no content, got %d bytes", kept)
	}
	r.expect(r.observe("mount -o remount,bind,rw $PWD"), nil)
	r.expect(r.observe("echo 2 > a"), map[string]string{"a": ""})
}
