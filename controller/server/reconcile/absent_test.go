package reconcile

import (
	"strings"
	"testing"
	"time"

	"volant/controller/server/converge"
	"volant/controller/server/model"
)

func TestHostThatIsAbsentSinceARestore(t *testing.T) {
	restored := time.Unix(1e9, 0)
	now := restored.Add(time.Hour)
	ephemeral := model.EnrolledHost{Ephemeral: time.Hour}

	for name, c := range map[string]struct {
		host      model.EnrolledHost
		connected map[string]time.Time
		hidden    string
		named     bool
	}{
		"gone":                {ephemeral, map[string]time.Time{"a": restored}, "b", true},
		"may still reconnect": {ephemeral, map[string]time.Time{"a": now}, "", true},
		"its group is absent": {ephemeral, map[string]time.Time{"lb": restored}, "", true},
		"connected":           {ephemeral, map[string]time.Time{"a": restored, "b": now}, "", false},
		"seen since":          {model.EnrolledHost{Ephemeral: time.Hour, Seen: now}, map[string]time.Time{"a": restored}, "", false},
		"permanent":           {model.EnrolledHost{}, map[string]time.Time{"a": restored}, "", true},
	} {
		e := balancerEvidence(t, map[string]string{"web": "0-1"}, nil, nil)
		e.restore = model.Restore{At: restored, Confirmed: true}
		e.rows = converge.State{"lb": {Enrolled: true}}
		f := converge.Facts{Now: now, Enrolled: map[string]model.EnrolledHost{"b": c.host}, Connected: c.connected}
		e.absent = absentSince(e.restore, f)

		v := converge.Visibility{Listing: &converge.Listing{Inventory: e.now.Inventory}, Listed: func(string) bool { return true }}
		v.Missing, v.Settled = missingAndSettled(e.absent, f)
		if hosts, _ := v.Hosts(); strings.Join(hosts.Waiting, " ") != c.hidden {
			t.Errorf("%s: expected %q to be hidden, got %+v", name, c.hidden, hosts)
		}
		if wait := e.waitAfterRestore("lb"); strings.HasSuffix(wait, ": b.") != c.named {
			t.Errorf("%s: expected the host to be named: %t, got %q", name, c.named, wait)
		}
	}
}
