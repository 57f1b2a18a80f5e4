package ui

import (
	"strings"
	"testing"
	"time"

	"volant/controller/change/summary"
	"volant/controller/server/status/runindex"
	"volant/wire"
)

// TestLoginHintNamesRemedy: a failed login to the hosts explains what the server lacks.
func TestLoginHintNamesRemedy(t *testing.T) {
	for message, want := range map[string]string{
		"Failed to connect to the host via ssh: Host key verification failed.":                        "StrictHostKeyChecking=accept-new",
		"Failed to connect to the host via ssh: deploy@web1: Permission denied (publickey,password).": "`ssh_key`",
		"Failed to connect to the host via ssh: connect to host web1 port 22: Connection refused":     "",
		"Could not create the directory: Permission denied":                                           "",
	} {
		if got := new(runHead).LoginHint(message, []string{"web1"}); !strings.Contains(got, want) || (want == "" && got != "") {
			t.Errorf("%q: %q, want %q", message, got, want)
		}
	}
}

// TestTookOmitsZeroRemainder: whole minutes and hours are shown without a remainder.
func TestTookOmitsZeroRemainder(t *testing.T) {
	for d, want := range map[time.Duration]string{
		time.Minute: "1 min", 70 * time.Second: "1 min 10 s", 2 * time.Hour: "2 h", 90 * time.Minute: "1 h 30 min",
	} {
		if got := took(d); got != want {
			t.Errorf("%v: %q, want %q", d, got, want)
		}
	}
}

func TestNoLoginHintAfterLockout(t *testing.T) {
	const message = "No new login succeeded in time: Permission denied (publickey)."
	head := &runHead{lockedOut: map[string]bool{"web1": true}}
	if got := head.LoginHint(message, []string{"web1"}); got != "" {
		t.Errorf("expected no hint about the job's key, got %q", got)
	}
	if head.LoginHint(message, []string{"web1", "web2"}) == "" {
		t.Error("expected a hint for the host that the run did not lock out")
	}
}

func TestItemLabel(t *testing.T) {
	for want, c := range map[string]wire.Change{
		"removed":   {Kind: wire.ChangeUser, After: "uid 1000"},
		"restored":  {Kind: wire.ChangeUser, Before: "uid 1000"},
		"restarted": {Kind: wire.ChangeRestart, After: "running"},
		"stopped":   {Kind: wire.ChangeUnit, Before: "stopped", After: "running"},
	} {
		g := &runindex.ChangeGroup{Change: c, Status: wire.UndoRestored}
		g.Did = summary.Action(wire.UndoItem{Change: c, Status: g.Status})
		if done, would := itemLabel(g, false).Word, itemLabel(g, true).Word; !strings.EqualFold(done, want) || would != "Would be "+want {
			t.Errorf("expected labels with %q, got %q and %q", want, done, would)
		}
	}
}
