package model

import (
	"strings"
	"testing"
)

func TestApprovalScopeNamesLaterHostsAndFollowedInputs(t *testing.T) {
	spec := RunSpec{Definition: &Definition{}}
	if text := spec.ApprovalScope(); text != "" {
		t.Errorf("expected nothing for a job without converge, got %q", text)
	}

	spec.Definition.Converge = &Converge{}
	if text := spec.ApprovalScope(); !strings.Contains(text, "arrive or return later") || strings.Contains(text, "Changes to") {
		t.Errorf("expected only the later hosts, got %q", text)
	}

	spec.Definition.Converge.Follow = []string{"inventory", "secrets"}
	if text := spec.ApprovalScope(); !strings.Contains(text, "Changes to the job's inventory and secrets are also applied") {
		t.Errorf("expected the followed inputs, got %q", text)
	}
}
