package undo

import (
	"os"
	"strings"
	"testing"

	"volant/controller/report/record"
)

// The handler logs its start and its end, which alternate only if no two hosts run it at once.
const batchesPlay = `
- hosts: all
  KEYWORD
  tasks:
    - copy: {dest: "{{ dir }}/conf", content: "KEYWORD"}
      notify: Restart
  handlers:
    - name: Restart
      shell: cd SIGNALS; echo {{ inventory_hostname }} >>log; sleep 0.1; echo . >>log; test ! -e broken-{{ inventory_hostname }}
`

func TestUndoGoesInTheBatchesOfTheRun(t *testing.T) {
	t.Parallel()
	l, root := trackedLab(t, "3")
	signals := t.TempDir()
	for _, host := range []string{"h1", "h2", "h3"} {
		putFile(t, root+"/"+host+"/conf", "old")
	}
	apply := func(keyword string) string {
		run := applyPlay(l, strings.NewReplacer("KEYWORD", keyword, "SIGNALS", signals).Replace(batchesPlay))
		putFile(t, signals+"/log", "")
		return run
	}
	wantOrder := func(hosts ...string) {
		t.Helper()
		wantFile(t, signals+"/log", strings.Join(hosts, "\n.\n")+"\n.\n")
		putFile(t, signals+"/log", "")
	}

	run := apply("serial: 1")
	wantVolant(l, "undo --check "+run, 2, "1. h3\n  2. h2\n  3. h1\n", "would be partly undone: h1", "Commands ran whose effects are unknown:")
	if h1 := undoResults(l, 2, "--check", run)["h1"]; !h1.UnknownEffects || h1.ChangesRemain || h1.Batch != 3 {
		t.Errorf("expected only a command with unknown effects on h1, in the last batch, got %+v", h1)
	}
	wantVolant(l, "undo --run-handlers "+run, 0, "Hosts: 3 undone.")
	wantOrder("h3", "h2", "h1")
	wantVolant(l, "undo --run-handlers last", 0, "undo of "+run)
	wantOrder("h1", "h2", "h3")

	run = apply("throttle: 1")
	putFile(t, signals+"/broken-h2", "")
	before := runIDs(l)
	results := undoResults(l, 2, "--run-handlers", run)
	if h1 := results["h1"]; results["h3"].State != record.HostUndone || results["h2"].State != record.HostUndoFailed || h1.State != record.HostUndoFailed || !h1.NotReached {
		t.Errorf("expected the failure of h2 to stop the undo before h1, got %+v", results)
	}
	wantOrder("h3", "h2")
	wantFile(t, root+"/h1/conf", "throttle: 1")
	wantVolant(l, "runs show "+newRun(l, before), 0, "batch 3: h1", "not reached on h1", "failed on h2 in batch 2")
	if err := os.Remove(signals + "/broken-h2"); err != nil {
		t.Fatal(err)
	}
	wantVolant(l, "undo --run-handlers last", 0, "Undoing run "+run, "Hosts: 3 undone.")
	wantFile(t, root+"/h1/conf", "serial: 1")
}
