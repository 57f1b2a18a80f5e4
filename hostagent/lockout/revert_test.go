package lockout

import (
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/wire"
)

func TestRevertRestoresOnlyPermissionsThatLockOut(t *testing.T) {
	for _, c := range []struct {
		path       string
		mode, want os.FileMode
	}{
		{"/home/ops", 0o777, 0o755},
		{"/home/ops", 0o555, 0o755},
		{"/home", 0o775, 0o755},
		{"/home/ops/.ssh/authorized_keys", 0o666, 0o600},
		{"/home/ops", 0o700, 0o700},
	} {
		f := newFakeHost(t)
		f.must(os.MkdirAll(f.path("/home/ops/.ssh"), 0o700))
		f.must(errors.Join(os.Chmod(f.path("/home"), 0o755), os.Chmod(f.path("/home/ops"), 0o755)))
		f.must(os.WriteFile(f.path("/home/ops/.ssh/authorized_keys"), nil, 0o600))
		f.lockOut()
		f.must(os.Chmod(f.path(c.path), c.mode))
		f.service()

		f.wantReverted("after chmod")
		st, err := os.Stat(f.path(c.path))
		f.must(err)
		if got := st.Mode().Perm(); got != c.want {
			t.Errorf("after chmod %o %s, the revert left %o, want %o", c.mode, c.path, got, c.want)
		}
	}
}

func TestRevertLeavesThePermissionsOfAReplacedDirectory(t *testing.T) {
	f := newFakeHost(t)
	home := f.path("/home/ops")
	f.must(os.MkdirAll(home, 0o700))
	f.lockOut()
	f.must(errors.Join(os.Rename(home, home+".old"), os.Mkdir(home, 0o700), os.Chmod(home, 0o777)))
	f.service()

	if st, err := os.Stat(home); err != nil || st.Mode().Perm() != 0o777 {
		t.Errorf("expected the other directory to keep its mode; error: %v", err)
	}
}

func TestVerdictNamesServicesThatAreDown(t *testing.T) {
	f := newFakeHost(t)
	f.services = []string{"app.service", "ssh.service"}
	f.lockOut()
	f.services = []string{"ssh.service"}
	f.service()

	v := f.verdict()
	if diff := cmp.Diff([]string{"app.service"}, v.Down); diff != "" || v.Remaining != 1 {
		t.Errorf("%d remaining, want 1; services (-want +got):\n%s", v.Remaining, diff)
	}
}

func TestVerdictNamesWhatWasRemoved(t *testing.T) {
	file := func(name, before, after string) wire.UndoItem {
		return wire.UndoItem{Change: wire.Change{Kind: wire.ChangeFile, Name: name, Before: before, After: after}, Status: wire.UndoRestored}
	}
	kept := file("/kept", "", "new")
	kept.Status = wire.UndoNotReversed
	private := file("/secret", "", "new")
	private.Private = true
	v := (&guard{host: thisHost()}).newVerdict(&outcome{Items: []wire.UndoItem{
		file("/app/a", "", "new"), file("/app", "", "new"), file("/edited", "old", "new"), kept, private,
		file("/temporary", "new", ""), file("/temporary", "", "new"),
		file("/replaced", "", "new"), file("/replaced", "old", ""),
	}})

	if diff := cmp.Diff([]string{"/app", "a file of a task with no_log"}, v.Removed); diff != "" {
		t.Errorf("removed (-want +got):\n%s", diff)
	}
	if text, _ := json.Marshal(v); strings.Contains(string(text), "secret") {
		t.Errorf("expected no name of a task with no_log, got %s", text)
	}
}

func TestKeepDisarmsOnlyTheNamedRun(t *testing.T) {
	f := newFakeHost(t)
	g := f.lockOut()
	for _, run := range []string{"", "second"} {
		if state := f.request(wire.LockoutKeep, "", run).State; state != wire.LockoutUnknown || !exists(g.file(stateFile)) {
			t.Errorf("the run %q got the state %s, want unknown and an armed host", run, state)
		}
	}

	if state := f.request(wire.LockoutKeep, "", "first").State; state != wire.LockoutDisarmed {
		t.Errorf("got the state %s, want disarmed", state)
	}
	f.wantFiles("after keeping the run")
}

func TestRestartByTheGuardReplacesAFailedOne(t *testing.T) {
	failed := func(kind wire.ChangeKind, name string) wire.UndoItem { return result(kind, name, os.ErrInvalid) }
	r := new(reloader)
	r.note("ssh.socket", wire.UndoRestarted, nil)
	r.note("ssh.service", wire.UndoRestarted, nil)
	r.note("sssd.service", wire.UndoRestarted, os.ErrInvalid)

	undone := []wire.UndoItem{
		failed(wire.ChangeRestart, "ssh.socket"), failed(wire.ChangeUnit, "ssh"),
		failed(wire.ChangeRestart, "sssd"), failed(wire.ChangeRestart, "nginx"), failed(wire.ChangeGroup, "ssh"),
	}
	want := slices.Clone(undone[2:])
	if diff := cmp.Diff(want, withoutRepaired(undone, r.items)); diff != "" {
		t.Errorf("remaining failures (-want +got):\n%s", diff)
	}
}
