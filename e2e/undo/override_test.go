package undo

import (
	"slices"
	"strings"
	"testing"

	"volant/controller/report/record"
	"volant/e2e/harness"
	"volant/wire"
)

// printed returns the arguments of the command that follows some words in the output.
func printed(l *harness.Lab, out, words string) string {
	l.T.Helper()
	_, rest, found := strings.Cut(out, words+": volant ")
	if !found {
		l.T.Fatalf("expected a command after %q:\n%s", words, out)
	}
	command, _, _ := strings.Cut(rest, "\n")
	return command
}

// wantLeftAlone undoes a run on a systemd host, which must stay as it is for a cause.
func wantLeftAlone(l *harness.Lab, run string, cause wire.UndoCause, args ...string) {
	l.T.Helper()
	before := onSystemdHost(l, hostState)
	got := undoResults(l, 2, append([]string{run}, args...)...)["h1"]
	if !got.Refused() || !slices.Contains(got.Causes, cause) {
		l.T.Fatalf("expected the host to be left alone for the cause %s, got %+v", cause, got)
	}
	if changed := changedSince(l, before); len(changed) > 0 {
		l.T.Fatalf("expected a host that is left alone not to change, got %q", changed)
	}
}

func TestEditedHostIsLeftAloneUntilOverridden(t *testing.T) {
	t.Parallel()
	l, root := trackedLab(t, "2")
	conf, added := root+"/h2/conf", root+"/h2/new"
	putFile(t, root+"/h1/conf", "port 1\n")
	putFile(t, conf, "port 1\n")
	run := applyPlay(l, strings.Replace(editPlay, "  tasks:", "  serial: 1\n  tasks:", 1))
	putFile(t, conf, "port 3\n")

	wantVolant(l, "undo last --keep=", 2, "is empty")
	wantVolant(l, "undo "+run+" --override --keep "+conf+"ig", 1, "names nothing")
	wantVolant(l, "undo "+run+" --limit h1 --keep "+conf, 1, "names nothing")
	wantFile(t, root+"/h1/conf", "port 2\n")

	// h2 goes first, and does not stop the next batch.
	before := runIDs(l)
	out := wantVolant(l, "undo "+run+" -e token=secret-value", 2, "\nundone: h1", "left alone: h2",
		"changed since: file "+conf, "would overwrite file "+conf, "would remove  file "+added, "--extra-vars=token=...")
	wantFile(t, conf, "port 3\n")
	wantFile(t, added, "new\n")
	undo := newRun(l, before)
	shown := wantVolant(l, "runs log "+undo, 0, "left alone: changed since") + wantVolant(l, "runs show "+undo, 0, "changed since: file "+conf)
	if all := out + shown; strings.Contains(all, "[ERROR]") || strings.Contains(all, "secret-value") {
		t.Errorf("expected no error block and no secret:\n%s", all)
	}
	override := printed(l, out, "To override")
	wantVolant(l, "undo --check --json "+run, 2, `"override_command": "volant `+override+`"`, `"cause": "changed_since"`)

	wantVolant(l, printed(l, out, "undo the rest"), 2, "partly undone: h2", "kept          file "+conf)
	wantFile(t, conf, "port 3\n")
	wantFile(t, added, absent)

	out = wantVolant(l, override, 0, "overwritten   file "+conf, "Hosts: 1 undone.")
	wantFile(t, conf, "port 1\n")
	wantVolant(l, printed(l, out, "To reverse this undo"), 0)
	wantFile(t, conf, "port 3\n")
}

func TestHostThatIsLeftAloneIsNotDrained(t *testing.T) {
	harness.SystemTier(t)
	if !isolated(t) {
		return
	}
	l := newHealthLab(t, 2)
	l.failOn("verify-h2-new")
	run := l.release("", 2, l.options...)

	// The run has left h2 drained, so h1 must stay in service.
	putFile(t, l.root+"/h2/conf", "edited")
	for _, option := range []string{" --check", ""} {
		results := undoResults(l.Lab, 2, strings.Fields(run+option)...)
		if h2 := results["h2"]; h2.State != record.HostLeftAlone || !h2.Drained || !results["h1"].NotReached {
			t.Errorf("expected h2 to stay drained and to stop the undo, got %+v", results)
		}
	}
	l.wantSteps("")

	putFile(t, l.root+"/h2/conf", "new")
	putFile(t, l.root+"/h1/conf", "edited")
	out := wantVolant(l.Lab, "undo "+run, 2, "Hosts: 1 undone, 1 left alone.")
	l.wantSteps(passes("h2"))

	// The release that comes back fails verify, as it did before the undo.
	wantVolant(l.Lab, printed(l.Lab, out, "To reverse this undo"), 0)
	l.wantRelease("h2", "new")
}

func TestVerifyDecidesAboutWhatStays(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	l := newHealthLab(t, 1)
	options := " " + strings.Join(l.options, " ")
	const release = `{copy: {dest: "{{ dir }}/conf", content: new}}`

	run := applyPlay(l.Lab, "[{hosts: all, tasks: ["+release+", command: touch "+t.TempDir()+"/effect]}]")
	wantVolant(l.Lab, "undo --check "+run+options, 0, "MIXED", "would be undone: h1")
	wantVolant(l.Lab, "undo --exact "+run+options, 2, "left alone: h1", "To undo the mixed hosts too")
	wantVolant(l.Lab, "undo "+run+options, 0, "\nundone: h1", "effects are unknown")
	l.wantSteps(passes("h1"))

	run = applyPlay(l.Lab, "[{hosts: all, tasks: ["+release+`, {copy: {dest: "{{ dir }}/lost", content: x}, vars: {volant_agent: none}}]}]`)
	wantVolant(l.Lab, "undo --check "+run+options, 2, "cannot be reversed", "If the host fails the verify playbook")
	wantVolant(l.Lab, "undo "+run+options, 2, "left alone: h1", "without an agent")
	l.wantSteps("verify-h1-new")

	l.failOn("verify-h1-new")
	wantVolant(l.Lab, "undo "+run+options, 2, "partly undone: h1", "without an agent")
	l.wantSteps("verify-h1-new " + passes("h1"))
	l.wantRelease("h1", "old")
}

func TestUndoDataOfRootNeedsBecome(t *testing.T) {
	l := harness.ParallelHost(t)
	run := applyPlay(l, "[{hosts: all, gather_facts: false, vars: {ansible_user: root}, tasks: [copy: {dest: /etc/note, content: x}]}]")
	undo := "undo " + run + " -e ansible_user=deploy"
	if out := wantVolant(l, undo, 2, "not undoable: h1", "belongs to root, so add --become"); strings.Contains(out, "expired") {
		t.Errorf("expected no claim that the data has expired:\n%s", out)
	}
	wantVolant(l, undo+" --become", 0, "Hosts: 1 undone.")
	onSystemdHost(l, "! test -e /etc/note")
}
