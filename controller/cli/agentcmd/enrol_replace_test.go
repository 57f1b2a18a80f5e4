//go:build linux && !portable

package agentcmd

import (
	"slices"
	"testing"

	"volant/controller/server/model"
)

func TestReplacementNamesOnlyWhatTheHostLoses(t *testing.T) {
	old := &model.EnrolledHost{Name: "web1", Groups: []string{"eu", "web"}, Jobs: []string{"shop/site"}, Variables: model.HostVariables{"zone": "a"}}
	link := &model.Enrollment{Groups: []string{"web", "canary"}, Variables: model.HostVariables{"zone": "b"}}
	want := []string{"--group replaces all groups of web1. The new host will not have: eu."}
	if got := replacementNotes(link, old); !slices.Equal(got, want) {
		t.Errorf("expected %q, got %q", want, got)
	}
}
