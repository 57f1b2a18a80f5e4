package requests

import (
	"slices"
	"testing"

	"volant/controller/change"
	"volant/wire"
)

func TestLeftoversAreTheChangesThatTheRollbackDidNotTouch(t *testing.T) {
	step := func(kind wire.ChangeKind, name, before, after string) change.Step {
		return change.Step{Task: name, Changes: []wire.Change{{Kind: kind, Name: name, Before: before, After: after}}}
	}
	file := func(name, before, after string) change.Step { return step(wire.ChangeFile, name, before, after) }
	reading := step(wire.ChangeProgram, "cat", "", "")
	reading.ReadsOnly = true

	changed := []change.Step{
		file("/added", "", "new"), file("/edited", "old", "new"), file("/removed", "old", ""), file("/restored", "old", "new"),
		file("/temporary", "", "new"), file("/temporary", "new", ""),
		step(wire.ChangeSysctl, "vm.swappiness", "60", "1"), step(wire.ChangeRestart, "app", "", ""),
		step(wire.ChangeProgram, "migrate", "", ""), step(wire.ChangeProgram, "deploy", "", ""), reading,
		{Task: "raw", NotUndoable: "no agent"},
		{Task: "private", Changes: []wire.Change{{Kind: wire.ChangeFile}}},
	}
	restored := []change.Step{file("/restored", "new", "old"), step(wire.ChangeProgram, "deploy", "", "")}
	want := []string{
		"file /added", "file /edited", "file /removed", "sysctl vm.swappiness",
		"the changes of the task migrate", "the changes of the task private", "the changes of the task raw",
	}
	if got := Unrestored(changed, restored); !slices.Equal(got, want) {
		t.Errorf("expected %q, got %q", want, got)
	}
}

func TestRollbackThatEditsPartOfAFileMayLeaveOtherEdits(t *testing.T) {
	edit := func(action, task, before, after string) change.Step {
		return change.Step{Task: task, Action: action, Changes: []wire.Change{{Kind: wire.ChangeFile, Name: "/conf", Before: before, After: after}}}
	}
	port := edit("lineinfile", "port", "3 bytes", "3 bytes")
	added := edit("lineinfile", "port", "3 bytes", "8 bytes")
	for name, c := range map[string]struct {
		second, rollback change.Step
		leftovers        int
	}{
		"the same line":        {port, port, 0},
		"another loop item":    {added, edit("lineinfile", "port", "8 bytes", "8 bytes"), 1},
		"another task":         {edit("replace", "workers", "3 bytes", "3 bytes"), port, 1},
		"the file is replaced": {added, edit("ansible.builtin.template", "write", "8 bytes", "4 bytes"), 0},
	} {
		if got := Unrestored([]change.Step{port, c.second}, []change.Step{c.rollback}); len(got) != c.leftovers {
			t.Errorf("%s: expected %d leftovers, got %q", name, c.leftovers, got)
		}
	}
}
