package idle

import (
	"strings"
	"testing"
)

func TestKindOfRecognizesAgentsAndWorkers(t *testing.T) {
	for line, want := range map[string]kind{
		"/h/bin/volant-agent-0123456789abcdef serve --home /h": agent,
		"/usr/bin/volant worker " + WorkerFlag:                 worker,
		"/h/bin/worker-0123456789abcdef worker " + WorkerFlag:  worker,
		"/usr/bin/volant serve --dir /srv/volant":              0, // an umount must not stop the server
	} {
		if got := kindOf(strings.Fields(line)); got != want {
			t.Errorf("%s: kind %d, want %d", line, got, want)
		}
	}
}
