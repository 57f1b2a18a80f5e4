package reconcile

import (
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/converge"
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
		var unseen []string
		if c.host.Seen.Before(restored) {
			unseen = []string{"b", "of another project"}
		}
		_, e.absent = absentSince(unseen, f)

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

func TestGroupWithoutAKnownHostIsLostAfterARestore(t *testing.T) {
	all := []string{"a", "b", "lb"}
	ephemeral := model.EnrolledHost{Ephemeral: time.Hour}
	f := converge.Facts{Enrolled: map[string]model.EnrolledHost{"a": ephemeral, "b": ephemeral}}

	for name, c := range map[string]struct {
		edit  func(*evidence)
		ready []string
		lost  string
	}{
		"all are absent":    {func(*evidence) {}, all, "web"},
		"all were removed":  {func(e *evidence) { e.absent = nil }, []string{"lb"}, "web"},
		"one has connected": {func(e *evidence) { e.absent = []string{"a"} }, all, ""},
		"it may be empty":   {func(e *evidence) { e.job.Converge.AllowEmpty = []string{"drain", "web"} }, all, ""},
		"no restore":        {func(e *evidence) { e.restore = model.Restore{} }, []string{"lb"}, ""},
	} {
		e := balancerEvidence(t, map[string]string{"web": "0-1"}, nil, nil)
		e.restore.At = e.history.Hosts["lb"].Started.Add(time.Hour)
		e.rows = converge.State{"lb": {Enrolled: true}}
		e.absent = []string{"a", "b"}
		e.job.Converge.AllowEmpty = []string{"drain"}
		c.edit(e)

		if lost := e.lostGroups(f, e.now.Inventory, c.ready); strings.Join(lost, " ") != c.lost {
			t.Errorf("%s: expected %q to be lost, got %v", name, c.lost, lost)
		}
	}
}

func TestGroupMayLackHostsThatEnrolledAfterTheBackup(t *testing.T) {
	for name, c := range map[string]struct {
		absent, waiting, linkGroups []string
		verified                    bool
		want                        string
	}{
		"complete":          {},
		"partial turnover":  {absent: []string{"a"}, want: "have not connected since the restore: a."},
		"verified balancer": {absent: []string{"a"}, verified: true},
		"link waits":        {linkGroups: []string{"web"}, want: "web enroll again"},
		"enrolled again":    {waiting: []string{"b"}, want: "have yet to converge: b."},
		"never converged":   {waiting: []string{"a"}},
	} {
		e := balancerEvidence(t, map[string]string{"web": "0-1"}, nil, nil)
		e.restore.At = time.Unix(1e9, 0)
		later := e.restore.At.Add(time.Hour)
		e.rows = converge.State{"lb": {Enrolled: true}}
		e.absent = c.absent
		if c.verified {
			result := e.results["lb"]
			result.Started = later
			e.results["lb"] = result
		}

		f := converge.Facts{Enrolled: map[string]model.EnrolledHost{"b": {Enrolled: later}}}
		got := e.incompleteGroup(f, e.now.Inventory, c.waiting, []model.Enrollment{{ID: 1, Groups: c.linkGroups}})
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: expected %q, got %q", name, c.want, got)
		}
	}
}
