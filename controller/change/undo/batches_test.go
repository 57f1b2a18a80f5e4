package undo

import (
	"maps"
	"testing"

	"volant/controller/change"
	"volant/wire"
)

func TestHostsAwaitOnlyOtherReversibleWork(t *testing.T) {
	with := func(task, file string, reversal wire.Reversal) *hostPlan {
		var s change.Step
		s.Task = task
		s.Changes = []wire.Change{{Kind: wire.ChangeFile, Name: file, Reversal: reversal}}
		return &hostPlan{steps: []change.Step{s}}
	}
	u := &undoing{opt: &Options{}, plan: &Plan{hosts: map[string]*hostPlan{
		"web1": with("release", "/srv/1", wire.ReversalExact), "web2": with("release", "/srv/2", wire.ReversalExact),
		"api": with("token", "/etc/api", wire.ReversalExact), "db": with("migrate", "/srv/db", wire.ReversalNone),
	}}}
	for _, c := range []struct {
		batches [][]string
		want    map[string]bool
	}{
		{[][]string{{"web2"}, {"web1"}, {"db"}}, map[string]bool{"web1": false, "web2": false, "db": false}},
		{[][]string{{"web1"}, {"api"}}, map[string]bool{"web1": true, "api": false}},
		{[][]string{{"web1", "api"}}, map[string]bool{"web1": true, "api": true}},
	} {
		if got := u.awaitingOthers(c.batches); !maps.Equal(got, c.want) {
			t.Errorf("%v: got %v, want %v", c.batches, got, c.want)
		}
	}
}
