package lockout

import (
	"strings"
	"testing"

	"volant/wire"
)

func TestRevertIsPartialOnlyIfItUndidSomething(t *testing.T) {
	kept, restored := wire.UndoItem{Status: wire.UndoNotReversed}, wire.UndoItem{Status: wire.UndoRestored}
	for want, items := range map[string][]wire.UndoItem{"Nothing was undone": {kept}, "only partly undone": {kept, restored}} {
		if got := describe("web", &wire.LockoutVerdict{Remaining: 1, Items: items}, ""); !strings.Contains(got, want) {
			t.Errorf("expected %q in %q", want, got)
		}
	}
}

func TestVerdictOfTheFirstStage(t *testing.T) {
	const run = "20260102-030405-abcd"
	file := func(name string, status wire.UndoStatus, cause wire.UndoCause) wire.UndoItem {
		return wire.UndoItem{Change: wire.Change{Kind: wire.ChangeFile, Name: name}, Status: status, Cause: cause, Reason: string(cause)}
	}
	items := []wire.UndoItem{wire.RestOfRun(), file("/etc/ssh/sshd_config", wire.UndoRestored, "")}
	newer := append([]wire.UndoItem{file("/etc/db.conf", wire.UndoNotReversed, wire.CauseNewerData)}, items...)
	for want, v := range map[string]wire.LockoutVerdict{
		"so the rest of the run stays. It restored: /etc/ssh/sshd_config. To undo the rest: volant undo " + run + " --limit web": {
			Remaining: 1, Items: items,
		},
		"newer data: /etc/db.conf (newer_data). It restored: /etc/ssh/sshd_config. To undo the rest anyway: volant undo " + run + " --limit web --override": {
			Remaining: 2, Items: newer, LeftAlone: true,
		},
	} {
		v.Run, v.AccessOnly, v.Saved = run, true, true
		if got := describe("web", &v, ""); !strings.HasSuffix(got, want) {
			t.Errorf("got %q, want it to end with %q", got, want)
		}
	}
}
