package undo

import (
	"os"
	"path/filepath"
	"testing"

	"volant/controller/report/record"
	"volant/e2e/harness"
	"volant/stage/disktest"
)

const fullDisk = "no space left on device"

// smallStateLab is a lab whose controller has met its hosts, and has its state on a small disk.
func smallStateLab(t *testing.T) (l *harness.Lab, root string, disk *disktest.Disk) {
	t.Helper()
	disk = disktest.New(t, 2<<10)
	l, root = trackedLab(t, "2")
	if err := os.Symlink(disk.Dir, filepath.Join(l.Home, "state")); err != nil {
		t.Fatal(err)
	}
	putFile(t, root+"/h1/conf", "port 1\n")
	putFile(t, root+"/h2/conf", "port 1\n")
	applyPlay(l, "[{hosts: all, tasks: [ping: ]}]")
	return l, root, disk
}

func wantState(l *harness.Lab, run string, want record.State) {
	l.T.Helper()
	s, err := record.Dir(filepath.Join(l.Home, "state", "records")).Summary(run)
	if err != nil || s.State != want {
		l.T.Fatalf("expected run %s to be %s, got %+v, %v", run, want, s, err)
	}
}

func TestFullControllerDiskChangesNoHost(t *testing.T) {
	t.Parallel()
	l, root, disk := smallStateLab(t)
	refused := func(cause string, args ...string) {
		t.Helper()
		out, code := l.Playbook(editPlay, args...)
		l.Want(out, code, 2, cause)
		wantFile(t, root+"/h1/conf", "port 1\n")
		wantFile(t, root+"/h2/new", absent)
	}
	before := runIDs(l)
	disk.Fill()
	refused(fullDisk)
	wantVolant(l, "adhoc all -i "+l.Inventory()+" -m file -a {\"path\":\""+root+"/made\",\"state\":\"touch\"}", 2, fullDisk)
	wantFile(t, root+"/made", absent)
	out, code := l.Playbook(editPlay, "--check") // it changes nothing anyway
	l.Want(out, code, 0, "changed=2")
	if ids := runIDs(l); len(ids) != len(before) {
		t.Errorf("expected no empty record, which would be listed as interrupted; got %q", ids)
	}

	// There is room for a small record, but not for the space that it reserves.
	filler := filepath.Join(disk.Dir, "filler")
	st, err := os.Stat(filler)
	if err != nil || os.Truncate(filler, st.Size()-64<<10) != nil {
		t.Fatal("cannot shrink the filler", err)
	}
	refused(fullDisk)
	wantState(l, newRun(l, before), record.StateFailed)
	disk.Empty()

	state := filepath.Join(l.Home, "state")
	for name, cause := range map[string]string{"records": "not a directory", "runs": "not a directory", "undo.key": "age identities"} {
		path := filepath.Join(state, name)
		if err := os.Rename(path, path+".saved"); err != nil {
			t.Fatal(err)
		}
		putFile(t, path, "damaged\n")
		refused(cause)
		if os.Remove(path) != nil || os.Rename(path+".saved", path) != nil {
			t.Fatal("cannot restore", path)
		}
	}
	applyPlay(l, editPlay)
	wantFile(t, root+"/h1/conf", "port 2\n")
}

func TestRunStopsWhenTheControllerDiskFills(t *testing.T) {
	t.Parallel()
	l, root, disk := smallStateLab(t)
	before := runIDs(l)
	out, code := l.Playbook(`
- hosts: all
  tasks:
    - lineinfile: {path: "{{ dir }}/conf", regexp: ^port, line: port 2}
    - {debug: {msg: "{{ lookup('pipe', 'cat /dev/zero > ` + disk.Dir + `/filler; echo') }}"}, run_once: true}
    - block:
        - {copy: {dest: "{{ dir }}/new", content: new}, ignore_errors: true}
      rescue:
        - debug:
    - command: touch {{ dir }}/new
`)
	l.Want(out, code, 2, fullDisk)
	wantFile(t, root+"/h1/new", absent)
	wantFile(t, root+"/h2/new", absent)
	run := newRun(l, before)
	wantState(l, run, record.StateFailed)

	disk.Empty()
	wantVolant(l, "undo "+run, 0, "Hosts: 2 undone.")
	wantFile(t, root+"/h1/conf", "port 1\n")
	wantFile(t, root+"/h2/conf", "port 1\n")
}
