package undo

import (
	"context"
	"testing"

	"volant/controller/report/record"
	"volant/wire"
)

func TestHostWithFailingSiteIsNotUndone(t *testing.T) {
	failing := []wire.UndoItem{{Change: wire.Change{Kind: wire.ChangeUnit, Name: "http://shop/"}, Status: wire.UndoNotReversed}}
	for state, want := range map[record.UndoState]record.UndoState{
		record.HostUndone:    record.HostPartlyUndone,
		record.HostLeftAlone: record.HostLeftAlone,
	} {
		done := &record.Undone{State: state}
		addFailingSites(done, failing)
		addFailingSites(done, failing)
		if done.State != want || len(done.Items) != 1 {
			t.Errorf("%s: expected %s with one item, got %+v", state, want, done)
		}
	}
}

func TestSitesAreEnforcedUnlessTheirEndMayBeMeant(t *testing.T) {
	moved := wire.UndoItem{Change: wire.Change{Kind: wire.ChangeFile, Name: "/etc/app", Before: "file"}, Status: wire.UndoRestored}
	stopped := wire.UndoItem{Status: wire.UndoRestored, Action: wire.UndoStopped}
	for name, c := range map[string]struct {
		command  string
		backend  wire.UndoItem
		balancer record.UndoState
		want     bool
	}{
		"moved backend":    {"playbook", moved, record.HostLeftAlone, true},
		"left alone":       {"playbook", stopped, record.HostLeftAlone, true},
		"failed":           {"playbook", stopped, record.HostUndoFailed, true},
		"first deployment": {"playbook", stopped, record.HostUndone, false},
		"reversal":         {Command, moved, record.HostLeftAlone, false},
		"nothing changed":  {"playbook", wire.UndoItem{Status: wire.UndoUnchanged}, record.HostLeftAlone, false},
	} {
		u := &undoing{plan: &Plan{Summary: &record.Summary{Run: &record.Run{Command: c.command}}}}
		u.results = map[string]*record.Undone{"app": {State: record.HostUndone, Items: []wire.UndoItem{c.backend}}, "lb": {State: c.balancer}}
		if got := u.enforcesSites(); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestHostWithUncheckedSitesIsNotUndone(t *testing.T) {
	done := &record.Undone{State: record.HostUndone}
	u := &undoing{opt: &Options{}, plan: &Plan{Summary: &record.Summary{Run: &record.Run{}}}}
	u.results = map[string]*record.Undone{"lb": done}
	u.sites = map[string][]wire.UndoItem{"lb": {{}}}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	u.checkSites(ctx, nil)
	if done.Exact() || done.Reason == "" {
		t.Errorf("expected an incomplete host with a reason, got %+v", done)
	}
	done.Classify()
	if done.ChangesRemain || !done.Unverified {
		t.Errorf("expected an unverified host without remaining changes, got %+v", done)
	}
}
