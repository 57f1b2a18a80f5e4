package undo

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"volant/e2e/harness"
)

// typed runs a shell command line in a terminal. With exec, volant leads the foreground process group as a typed command does.
func typed(l *harness.Lab, line string, code int, dialog ...string) string {
	l.T.Helper()
	cmd := exec.Command("/bin/sh", "-c", strings.ReplaceAll(line, "volant ", filepath.Join(l.Bin, "volant")+" "))
	cmd.Env, cmd.Dir = l.Env, l.Home
	out, got := harness.Typed(l.T, cmd, dialog...)
	l.Want(out, got, code)
	return out
}

func TestOnlyATypedUndoAsks(t *testing.T) {
	t.Parallel()
	const question = "on 1 host? [y/N] "
	l, root, run := editedLab(t, "1")
	conf := root + "/h1/conf"
	later := applyPlay(l, `[{hosts: all, tasks: [copy: {dest: "{{ dir }}/later", content: x}]}]`)

	before := runIDs(l)
	out := typed(l, "exec volant undo "+run, 1, question, "\n")
	l.Want(out, 0, 0, "Directory: "+l.Home, "Inventory: "+l.Inventory(), "Later runs", later, "would be undone: h1", "would restore file "+conf, "nothing was changed")
	typed(l, "exec volant undo "+run, 1, question, "\x04")
	typed(l, "exec volant undo "+run, 99, question, "\x03")
	wantFile(t, conf, "port 2\n")
	if !slices.Equal(before, runIDs(l)) {
		t.Errorf("expected a declined undo to leave no record, got %q", runIDs(l))
	}

	out = typed(l, "exec volant undo -i "+l.File("empty.ini", "other\n")+" "+run, 2)
	if !strings.Contains(out, "has left the inventory") || strings.Contains(out, "[y/N]") {
		t.Errorf("expected no question about a host that has left the inventory:\n%s", out)
	}

	before = runIDs(l)
	out = typed(l, "exec volant undo -K "+run, 0, "BECOME password", "unused-password\n", question, "y\n")
	l.Want(out, 0, 0, "\nundone: h1")
	wantFile(t, conf, "port 1\n")
	wantVolant(l, "runs show "+newRun(l, before), 0, "UNDO OF "+run)

	// Each of these undoes the undo before it.
	for i, line := range []string{"volant undo last; exit $?", "exec volant undo last --yes", "VOLANT_UNDO_YES=1 exec volant undo last", "exec volant undo last >report"} {
		if out := typed(l, line, 0); strings.Contains(out, "[y/N]") {
			t.Errorf("%s: expected no question:\n%s", line, out)
		}
		wantFile(t, conf, []string{"port 2\n", "port 1\n"}[i%2])
	}
}

func TestLastNamesTheRunThatIsMeant(t *testing.T) {
	t.Parallel()
	l, _, first := editedLab(t, "1")
	second := applyPlay(l, `[{hosts: all, tasks: [copy: {dest: "{{ dir }}/later", content: x}]}]`)
	applyPlay(l, "[{hosts: all, tasks: [ping: ]}]")
	wantVolant(l, "undo last", 0, "changed nothing", "volant undo "+second)
	wantVolant(l, "undo --check "+first, 0, "Later runs", second)
	wantVolant(l, "undo --check --json "+first, 0, `"later_runs"`, `"`+second+`"`)

	elsewhere := *l
	elsewhere.Home = t.TempDir()
	wantVolant(&elsewhere, "undo "+second, 0, "another directory: "+l.Home)
	wantVolant(l, "undo last --check", 0, "itself an undo", "changes of run "+second+" again", "volant undo "+first)
	if out := wantVolant(l, "undo --check "+first, 0); strings.Contains(out, "Later runs") || strings.Contains(out, "another directory") {
		t.Errorf("expected no note about a run that was undone, or about the directory:\n%s", out)
	}
}
