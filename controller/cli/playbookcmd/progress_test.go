package playbookcmd

import (
	"testing"
	"time"

	"volant/controller/report/events"
)

func TestFixedProgressKeepsUnusualHostNames(t *testing.T) {
	const start = "0 of 1 hosts done after 2 s, waiting for "
	for host, want := range map[string]string{"東京大阪京都": "東京大阪京", "a\tb": "a\tb", "a\u200fb": "a\u200fb", "[::1]": "[::1]"} {
		var got string
		now := time.Now()
		line := &progress{
			show: func(text string) { got = text }, asked: func() bool { return false }, now: func() time.Time { return now },
			width: len(start) + 5, fixed: true, busy: map[string]bool{},
		}
		line.Event(events.TaskStart{Task: &events.Task{}})
		line.Event(events.HostStart{Host: host})
		now = now.Add(progressAfter)
		line.tick()
		if got != start+want {
			t.Errorf("expected %q, got %q", start+want, got)
		}
	}
}
