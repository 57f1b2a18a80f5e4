package model

import "testing"

func TestDirectionNeverGoesFromACommitToItself(t *testing.T) {
	for want, commits := range map[string][]string{
		"to good":          nil,
		"from bad to good": {"good", "bad", "bad"},
		"to the values of request 7, at the same commit good": {"good"},
	} {
		r := &Rollback{Release: 7, Commit: "good"}
		for _, commit := range commits {
			r.Replaces = append(r.Replaces, ReplacedRevision{Content: Content{Commit: commit}})
		}
		if got := r.Direction(); got != want {
			t.Errorf("expected %q, got %q", want, got)
		}
	}
}

func TestRollbackUsesKeptSecretsIfItReplacesARevision(t *testing.T) {
	s := RunSpec{Definition: &Definition{Converge: &Converge{Follow: []string{FollowSecrets}}}}
	s.Requester.Kind = ByUser
	s.Options.Rollback = &Rollback{}
	if s.UsesKeptSecrets() {
		t.Error("expected present secrets for a repetition of the release")
	}
	s.Options.Rollback.Replaces = []ReplacedRevision{{ID: "bad"}}
	if !s.UsesKeptSecrets() {
		t.Error("expected kept secrets")
	}
}
