package undo

import (
	"slices"
	"testing"

	"volant/controller/change"
	"volant/controller/report/record"
	"volant/wire"
)

func TestHarmlessLeftoversLeaveAHostUndone(t *testing.T) {
	account := wire.Change{Kind: wire.ChangeUser, Name: "postfix", Reversal: wire.ReversalNone, Observed: true}
	conffile := wire.Change{Kind: wire.ChangeFile, Name: "/etc/postfix/main.cf", Reversal: wire.ReversalNone, Observed: true}
	aptGet := wire.Change{Kind: wire.ChangeProgram, Name: "apt-get", Reversal: wire.ReversalNone, Untracked: true}
	step := func(action string, changes ...wire.Change) change.Step {
		return change.Step{Task: "T", Action: action, Changes: changes}
	}
	private := step("apt", conffile.Unnamed())
	private.Private = true
	left := func(c wire.Change, harmless bool) []wire.UndoItem {
		return []wire.UndoItem{{Change: c, Task: "T", Status: wire.UndoNotReversed, Harmless: harmless}}
	}
	for name, tc := range map[string]struct {
		steps           []change.Step
		items           []wire.UndoItem
		omitted         int
		remain, unknown bool
		omittedIn       []string
	}{
		"a package's account":            {steps: []change.Step{step("apt", account)}, items: left(account, true)},
		"another account":                {steps: []change.Step{step("apt", account)}, items: left(account, false), remain: true},
		"an omitted file":                {steps: []change.Step{step("apt", account, conffile)}, items: left(account, true), omitted: 1, omittedIn: []string{conffile.Name}},
		"a file that no store reports":   {steps: []change.Step{step("apt", account, conffile)}, items: left(account, true), remain: true},
		"a file of a task with no_log":   {steps: []change.Step{private}, items: left(conffile, true)},
		"an update of the package lists": {steps: []change.Step{step("ansible.builtin.apt", aptGet)}},
		"a handler that updates them":    {steps: []change.Step{step("apt", aptGet)}, items: left(aptGet, false)},
		"apt-get as a command":           {steps: []change.Step{step("command", aptGet), step("apt", aptGet)}, omitted: 1, unknown: true},
	} {
		plan := &hostPlan{steps: tc.steps, logins: []change.Login{{}}}
		u := &hostUndo{hostPlan: plan, logins: route{}.logins(plan), opt: &Options{}}
		u.items, u.omitted = tc.items, tc.omitted
		u.stores = []*store{{logins: u.logins}}
		got := u.result(nil)
		got.Classify()
		want := map[bool]record.UndoState{false: record.HostUndone, true: record.HostPartlyUndone}[tc.remain || tc.unknown]
		if got.State != want || got.ChangesRemain != tc.remain || got.UnknownEffects != tc.unknown || !slices.Equal(got.OmittedIn, tc.omittedIn) {
			t.Errorf("%s: expected %s with remaining changes %t, unknown effects %t and omitted files in %q, got %+v", name, want, tc.remain, tc.unknown, tc.omittedIn, got)
		}
	}
}
