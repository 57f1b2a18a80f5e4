package agentcmd

import "testing"

func TestFallbackDoesNotHideARunningAgent(t *testing.T) {
	for state, want := range map[string]string{"running": "running", "absent": "agentless"} {
		s := agentState{State: state}
		s.noteFallback("The disk is full.", true)
		if s.State != want {
			t.Errorf("expected %s, got %s", want, s.State)
		}
	}
}
