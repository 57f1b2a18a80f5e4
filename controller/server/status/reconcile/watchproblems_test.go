package reconcile

import (
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status"
	"volant/controller/server/storage/store"
)

func TestWatchedHostThatStaysAwayIsUnreachable(t *testing.T) {
	now := time.Now()
	for name, c := range map[string]struct {
		unreachable, known bool
		problemAge, runAge time.Duration
		want               model.HostStatus
	}{
		"crashed":         {true, false, time.Minute, time.Hour, model.HostUnreachable},
		"rebooting":       {true, false, time.Second, time.Hour, model.HostInSync},
		"another error":   {true, true, time.Second, time.Hour, model.HostUnreachable},
		"run since":       {true, false, time.Hour, time.Minute, model.HostInSync},
		"another problem": {false, true, time.Minute, time.Hour, model.HostInSync},
	} {
		r := resultOf("1", now.Add(-c.runAge), model.HostInSync)
		facts := r.Facts
		if c.known {
			r.Facts.Set(model.Event{Kind: model.ReasonAgentUnreachable})
		}
		e := &evidence{
			at: now, results: map[string]store.HostResult{"h": r},
			watched: map[string]model.WatchStatus{"h": {Unreachable: c.unreachable, Updated: now.Add(-c.problemAge)}},
		}
		if event := unreachableAgent(e, "h"); event.Kind != "" {
			facts.Set(event)
		}
		if got := status.Of(status.Desired{}, facts).Status; got != c.want {
			t.Errorf("%s: expected %s, got %s", name, c.want, got)
		}
	}
}
