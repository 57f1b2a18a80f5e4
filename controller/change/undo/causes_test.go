package undo

import (
	"strings"
	"testing"

	"volant/controller/change"
	"volant/controller/report/record"
	"volant/wire"
)

func TestWhichChangesOfTheRecordCannotBeReversed(t *testing.T) {
	file := wire.Change{Kind: wire.ChangeFile, Name: "/f", Reversal: wire.ReversalExact}
	never := func(kind wire.ChangeKind, name string) []wire.Change {
		return []wire.Change{{Kind: kind, Name: name, Reversal: wire.ReversalNone}}
	}
	for name, c := range map[string]struct {
		step change.Step
		keep []string
		want bool
	}{
		"a command":                  {step: change.Step{Changes: never(wire.ChangeProgram, "sh")}},
		"a reboot":                   {step: change.Step{Changes: never(wire.ChangeExternal, "reboot")}},
		"a task on the controller":   {step: change.Step{NotUndoable: change.ReasonLocal, OffHost: true}},
		"an action plugin":           {step: change.Step{NotUndoable: change.ReasonPlugin, OffHost: true}},
		"a task without an agent":    {step: change.Step{NotUndoable: change.ReasonAgentless}, want: true},
		"a removed home directory":   {step: change.Step{Changes: never(wire.ChangeExternal, wire.HomeRemoval+"/home/a")}, want: true},
		"a file without its store":   {step: change.Step{User: "app", Changes: []wire.Change{file}}, want: true},
		"such a file that is kept":   {step: change.Step{User: "app", Changes: []wire.Change{file}}, keep: []string{"/f"}},
		"an upgrade without a store": {step: change.Step{User: "app", Changes: never(wire.ChangePackage, "nginx")}, want: true},
	} {
		plan := &hostPlan{steps: []change.Step{{Changes: []wire.Change{file}}, c.step}, logins: []change.Login{{}}}
		u := &hostUndo{hostPlan: plan, logins: route{}.logins(plan), opt: &Options{Keep: c.keep}}
		u.stores = []*store{{logins: u.logins, times: []int64{1}}}
		if got := u.knowsIrreversible(); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestMissingUndoDataNamesItsOwner(t *testing.T) {
	for recorded, want := range map[string]string{
		"root": "it belongs to root, so add --become", "ops": "ansible_user=ops", "deploy": "add --become", record.Hidden: "add --become",
	} {
		via := route{}.login(change.Login{Login: record.Login{User: recorded}})
		via.account = "deploy"
		got := (&hostUndo{logins: []*login{via}}).whyNoData(change.Step{})
		if !strings.Contains(got, want) || strings.Contains(got, "expired") {
			t.Errorf("%s: expected %q, got %q", recorded, want, got)
		}
	}
}
