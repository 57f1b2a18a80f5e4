package model

import (
	"testing"

	"volant/wire"
)

func TestTargetOfARevertIsTheIDThatAgentsUse(t *testing.T) {
	const run = "20261230-114009-3b49"
	var u Undo
	u.SetTarget(run + wire.RevertSuffix)
	if u.Run != run || !u.Revert || u.Target() != run+wire.RevertSuffix {
		t.Errorf("expected the lockout revert of %s, got %+v", run, u)
	}
}
