package home

import (
	"slices"
	"testing"
)

func TestBecomeUsersOfAStoppedAgentAreFound(t *testing.T) {
	dir := t.TempDir()
	Home(dir).BecomeUsers().Add(BecomeRecord{User: "app"})
	if got := becomeUsersIn([]string{dir}); !slices.Equal(got, []string{"app"}) {
		t.Errorf("expected app, got %q", got)
	}
}
