package rollouts

import (
	"slices"
	"testing"

	"volant/controller/server/runindex"
	"volant/wire"
)

func TestLeftoversAreTheChangesThatTheRollbackDidNotTouch(t *testing.T) {
	file := func(name string, hosts ...string) *runindex.ChangeGroup {
		return &runindex.ChangeGroup{Change: wire.Change{Kind: wire.ChangeFile, Name: name}, Hosts: hosts}
	}
	changed := []*runindex.ChangeGroup{
		file("/added", "a"), file("/added", "b"), file("/restored", "a", "b"), file("/partly", "a", "b"), file("/elsewhere", "c"), file("", "a"),
	}
	restored := []*runindex.ChangeGroup{file("/restored", "b"), file("/restored", "a"), file("/partly", "a")}
	want := []string{"file /added", "file /partly"}
	if got := unrestored(changed, restored, []string{"a", "b"}); !slices.Equal(got, want) {
		t.Errorf("expected %q, got %q", want, got)
	}
}
