package agentmain

import "testing"

func TestCalledRecognizesAgentNames(t *testing.T) {
	for name, want := range map[string]bool{
		"/var/lib/volant-agent/bin/volant-agent-0123456789abcdef": true,
		"volant-agent":                  true,
		"/home/u/.cache/.new.4711":      true,
		"/home/u/x/worker-0123456789ab": true,
		"/usr/bin/volant":               false,
		"volant-lab":                    false,
		"/opt/volant-agent/volant":      false,
	} {
		if Called(name) != want {
			t.Errorf("%s: %v", name, !want)
		}
	}
}
