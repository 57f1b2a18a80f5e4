package vars_test

import (
	"context"
	"slices"
	"testing"

	"volant/controller/project/inventory"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/lang/vars"
	"volant/controller/project/reads"
	"volant/internal/py/value"
)

type manager interface {
	VariablesOf(ctx context.Context, host string, inPlay bool, t *playbook.Task) (template.Vars, error)
	WholeInventory(f func(all inventory.From, untrusted []any))
}

func TestReadsOfPluginsCountForTheirTask(t *testing.T) {
	readWord := func(inPlay bool) func(manager) {
		return func(m manager) {
			other, err := m.VariablesOf(t.Context(), "h2", inPlay, nil)
			if err != nil {
				t.Fatal(err)
			}
			other.Lookup("word")
		}
	}
	for name, c := range map[string]struct {
		read     func(manager)
		variable string
		peers    []int
	}{
		"a host":             {readWord(false), "word", []int{1}},
		"a host in the play": {readWord(true), "word", []int{1}},
		"the inventory":      {func(m manager) { m.WholeInventory(func(inventory.From, []any) {}) }, reads.Everything, []int{1, 2}},
	} {
		s, _ := project(t, "", map[string]string{"hosts": "h1\nh2 word=two\nh3\n"}, value.NewDict(0))
		tracker := reads.New(reads.Options{Hosts: []string{"h1", "h2", "h3"}})
		s.Track(tracker)
		play := s.Play(&playbook.Play{Vars: value.NewDict(0)}, "", nil)
		play.SetBatch(&vars.Batch{All: []string{"h1"}, Hosts: []string{"h1"}})
		own, err := play.For(t.Context(), "h1", nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		m, ok := s.ScopeOptions(own, nil).Hosts.(manager)
		if !ok {
			t.Fatal("the hosts of a task do not serve a variable manager")
		}
		c.read(m)
		tracker.Join(nil, []string{"h1"})
		got := slices.Collect(tracker.Results())[0]
		peers := slices.Collect(got.Peers)
		if !slices.Equal(peers, c.peers) || !slices.Contains(got.Inputs, reads.Input{Kind: reads.Variable, Name: c.variable}) {
			t.Errorf("%s: read the peers %v and %v, want %v and the variable %s", name, peers, got.Inputs, c.peers, c.variable)
		}
	}
}
