package reconcile

import (
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status/converge"
	"volant/controller/server/status/inputs"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
)

// balancerEvidence returns the evidence about the host lb, which has read the groups web, with a
// and b, and drain, with b. groups are the present ones, as ranges of a, b and lb.
func balancerEvidence(t *testing.T, groups map[string]string, ofRelease, ofJob []string) *evidence {
	t.Helper()
	hosts := []string{"a", "b", "lb"}
	summary := &record.Summary{
		Run: &record.Run{}, Hosts: &record.Hosts{Hosts: hosts, Groups: map[string]string{"web": "0-1", "drain": "1"}}, State: record.StateOK,
		End: &record.End{Hosts: []*record.HostRecap{{Host: "lb", OK: 1}}},
	}
	reads := &record.Reads{Groups: map[string]string{"web": "2", "drain": "2"}}
	snapshot, err := inputs.Decode(inputs.Encode(&record.Report{Summary: summary, Reads: reads}))
	if err != nil {
		t.Fatal(err)
	}

	e := &evidence{
		job:     &jobs.Job{Converge: jobs.Converge{On: true, AllowEmpty: ofJob}},
		sets:    map[string]store.RunInputSet{"1": {Digest: "1"}},
		memory:  &jobMemory{snapshots: map[string]*inputs.Snapshot{"1": snapshot}},
		results: map[string]store.HostResult{"lb": resultOf("1", time.Time{}, model.HostInSync)},
		history: revision.Derive([]revision.Event{{Request: 1, Revision: "r", Run: "1", Verdict: revision.Released, Applied: []string{"lb"}}}),
	}
	s := survey{inventory: &record.Listing{Hosts: hosts, Groups: groups}, allowEmpty: ofRelease}
	e.setPresent(s, secretReading{}, nil, nil)
	return e
}

func TestOnlyAnAllowedGroupIsFollowedWhenItBecomesEmpty(t *testing.T) {
	drain := []string{"drain"}
	undrained := map[string]string{"web": "0-1"}
	for name, c := range map[string]struct {
		groups           map[string]string
		ofRelease, ofJob []string
		refused          string
	}{
		"allowed":                   {undrained, drain, drain, ""},
		"not allowed":               {undrained, nil, nil, "drain"},
		"allowed by a later commit": {undrained, nil, drain, "drain"},
		"no longer allowed":         {undrained, drain, nil, "drain"},
		"the backends":              {map[string]string{"drain": "1"}, drain, drain, "web"},
	} {
		doubt := balancerEvidence(t, c.groups, c.ofRelease, c.ofJob).doubtOf("lb", model.FollowInventory)
		if c.refused != "" {
			if !doubt.Blocked || !strings.Contains(doubt.Wait, "group "+c.refused+" has become empty") {
				t.Errorf("%s: expected the group %s to block the host, got %+v", name, c.refused, doubt)
			}
		} else if !doubt.Stands() || doubt.Blocked || doubt.Wait != "" || !slices.Equal(doubt.Groups, []string{"web"}) {
			t.Errorf("%s: expected a run that requires only the group web, got %+v", name, doubt)
		}
	}
}

func TestConfirmationDoesNotApplyRestoredGroups(t *testing.T) {
	restored := time.Unix(1e9, 0)
	for _, enrolled := range []bool{true, false} {
		for _, checked := range []time.Time{{}, restored.Add(time.Second)} {
			e := balancerEvidence(t, nil, nil, nil)
			e.restore = model.Restore{At: restored, Confirmed: true}
			e.rows = converge.State{"lb": {Enrolled: enrolled, Cause: model.ReasonRestored}}
			e.results["lb"] = resultOf("2", checked, model.HostPending)

			doubt := e.doubtOf("lb")
			if waits := doubt.Wait == waitRestoredGroups; waits != enrolled {
				t.Errorf("enrolled %t, checked at %v: expected only an enrolled host to wait, got %+v", enrolled, checked, doubt)
			}
		}
	}
}

func TestBlockedHostsAreDescribed(t *testing.T) {
	doubt := balancerEvidence(t, nil, nil, nil).doubtOf("lb", model.FollowSecrets)
	if !doubt.Stands() || doubt.Blocked {
		t.Errorf("expected a change that the job does not follow to block nothing, got %+v", doubt)
	}

	waits := model.Convergence{State: model.ConvergencePending, Cause: model.ReasonInputChanged, Why: "It changed. Run the job."}
	state := converge.State{"a": waits, "b": waits, "c": {State: model.ConvergencePending, Why: "It lacks the release."}}
	got := describeBlocked(map[string]converge.Doubt{"a": {}, "b": {Blocked: true}, "c": {Blocked: true}}, state)
	if want := "No change is followed on b until a user acts. b: It changed. Run the job."; got != want {
		t.Errorf("expected %q, got %q", want, got)
	}
}

func TestFailedRevisionBlocksAFollowedChange(t *testing.T) {
	for members, blocked := range map[string]bool{"0-1": false, "1": true} {
		e := balancerEvidence(t, map[string]string{"web": members, "drain": "1"}, nil, nil)
		e.history = revision.Derive(append(e.history.Events, revision.Event{Request: 2, Revision: "bad", Run: "1", Incomplete: []string{"lb"}}))
		e.results["lb"] = resultOf("1", time.Time{}, model.HostFailed)

		doubt := e.doubtOf("lb", model.FollowInventory)
		if doubt.Cause.Kind != model.ReasonPartOfOther || doubt.Blocked != blocked {
			t.Errorf("members %s: expected blocked to be %t, got %+v", members, blocked, doubt)
		}
	}
}
