package reconcile

import (
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/store"
)

func TestWatchedHostThatStaysUnreachable(t *testing.T) {
	const timedOut = "The agent is unreachable: timeout."
	now := time.Now()
	for name, c := range map[string]struct {
		problem, cause     string
		problemAge, runAge time.Duration
		want               bool
	}{
		"crashed":         {timedOut, "", time.Minute, time.Hour, true},
		"rebooting":       {timedOut, "", time.Second, time.Hour, false},
		"another error":   {timedOut, causeUnwatched, time.Second, time.Hour, true},
		"run since":       {timedOut, "", time.Hour, time.Minute, false},
		"another problem": {"The host has no resident agent.", "", time.Minute, time.Hour, false},
	} {
		var result store.HostResult
		result.Started = now.Add(-c.runAge)
		result.Cause = c.cause
		status := model.WatchStatus{Unreachable: c.problem == timedOut, Updated: now.Add(-c.problemAge)}
		if got := staysUnreachable(status, result, now); got != c.want {
			t.Errorf("%s: expected %t, got %t", name, c.want, got)
		}
	}
}
