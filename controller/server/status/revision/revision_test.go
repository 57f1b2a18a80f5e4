package revision

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"volant/controller/server/model"
)

func TestStoredEventsGiveTheSameHistory(t *testing.T) {
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 1))
		var events []Event
		for i := range 1 + r.IntN(60) {
			e := Event{Request: int64(i + 1), Revision: fmt.Sprint(r.Uint64N(3 + seed%20)), Verdict: []Status{"", Released, Rejected}[r.IntN(3)]}
			e.Gate, e.Empty = e.Verdict == Rejected && r.IntN(2) == 0, e.Verdict == Released && r.IntN(3) == 0
			e.Rollback = seed%2 == 0 && r.IntN(4) == 0
			e.Unfinished = e.Rollback && e.Verdict == Released && r.IntN(2) == 0
			e.Applied = []string{"a", "b", "c"}[r.IntN(2) : 1+r.IntN(3)]
			if seed%3 == 0 && r.IntN(2) == 0 {
				e.Applied, e.Incomplete = nil, e.Applied
			}
			if seed%5 == 0 && e.Verdict == "" {
				e.PartOf = e.Revision
				e.Revision += " with tags"
			}
			events = append(events, e)
		}
		want := Derive(events)
		options := []cmp.Option{cmpopts.EquateEmpty(), cmpopts.IgnoreFields(History{}, "Events")}
		if diff := cmp.Diff(want, Derive(want.Events), options...); diff != "" {
			t.Fatalf("seed %d: expected the same history from %+v:\n%s", seed, events, diff)
		}
	}
}

func TestDecideNeverAppliesARejectedRevision(t *testing.T) {
	history := Derive([]Event{
		{Request: 1, Revision: "good", Verdict: Released, Applied: []string{"old"}},
		{Request: 2, Revision: "bad", Verdict: Rejected, Gate: true},
		{Request: 3, Revision: "bad", Rollout: 2, Applied: []string{"canary"}},
		{Request: 4, Revision: "undone", Verdict: Rejected, Applied: []string{"late"}},
		{Request: 7, Revision: "replaced", Verdict: Rejected, RolledBack: true},
		{Request: 6, Revision: "open", Rollout: 5, Applied: []string{"wave"}},
	})
	for name, c := range map[string]struct {
		Facts
		action Action
		why    string
	}{
		"drift on the released revision":   {Facts{Host: "old", Trigger: Drift}, Apply, ""},
		"drift on the rejected revision":   {Facts{Host: "canary", Trigger: Drift}, Wait, "rollout 2 failed a gate"},
		"drift in an unfinished rollout":   {Facts{Host: "wave", Trigger: Drift}, Wait, "has not succeeded"},
		"drift under a hold":               {Facts{Host: "old", Trigger: Drift, Hold: &model.Hold{}}, Wait, "held"},
		"catch-up with a new revision":     {Facts{Trigger: CatchUp, Newest: "new"}, Apply, ""},
		"catch-up with an undone revision": {Facts{Trigger: CatchUp, Newest: "undone"}, Wait, "was undone"},
		"schedule after a failed gate":     {Facts{Trigger: Automatic, Newest: "bad"}, Wait, "Only a user"},
		"schedule after an undo":           {Facts{Trigger: Automatic, Newest: "undone"}, Apply, ""},
		"changes of another revision":      {Facts{Host: "old", Trigger: Changes, Newest: "new"}, Check, ""},
		"changes of the applied revision":  {Facts{Host: "old", Trigger: Changes, Newest: "good"}, Nothing, ""},
		"schedule after a rollback":        {Facts{Trigger: Automatic, Newest: "replaced"}, Wait, "request 7 rolled it back"},
	} {
		if d := history.Decide(c.Facts); d.Action != c.action || !strings.Contains(d.Why, c.why) {
			t.Errorf("%s: expected action %d and %q, got %+v", name, c.action, c.why, d)
		}
	}
}

func TestFailedGateOutlastsChecks(t *testing.T) {
	history := Derive([]Event{
		{Request: 2, Revision: "bad", Verdict: Rejected, Gate: true},
		{Request: 3, Revision: "bad", Rollout: 2, Applied: []string{"canary"}},
		{Request: 4, Revision: "undone", Verdict: Rejected, Applied: []string{"late"}},
	})
	for name, c := range map[string]struct {
		host          string
		hold          *model.Hold
		found, before model.HostStatus
		fails         bool
	}{
		"under the hold of a gate":  {"canary", &model.Hold{User: model.HeldByGate, Request: 2}, model.HostInSync, "", true},
		"after a clean check":       {"canary", nil, model.HostInSync, model.HostFailed, true},
		"with a correction pending": {"canary", nil, model.HostPending, model.HostFailed, true},
		"with an undone revision":   {"late", nil, model.HostInSync, model.HostInSync, false},
	} {
		if rollout := history.FailedGate(c.host, c.hold, c.found, c.before); (rollout != 0) != c.fails {
			t.Errorf("%s: expected a failed gate to be %t, got rollout %d", name, c.fails, rollout)
		}
	}
}

func TestNothingIsAppliedWhileTheReleasedRevisionIsRejected(t *testing.T) {
	history := Derive([]Event{
		{Request: 1, Revision: "first", Verdict: Released, Applied: []string{"old"}},
		{Request: 2, Revision: "second", Verdict: Released},
		{Request: 3, Revision: "second", Verdict: Rejected, Gate: true},
	})
	for _, trigger := range []Trigger{Drift, CatchUp} {
		if d := history.Decide(Facts{Host: "old", Trigger: trigger, Newest: "new"}); d.Action != Wait {
			t.Errorf("trigger %d: expected to wait, got %+v", trigger, d)
		}
	}
}

func TestHostsThatLackTheRelease(t *testing.T) {
	history := Derive([]Event{
		{Request: 1, Revision: "good", Verdict: Released, Applied: []string{"offline", "reached"}},
		{Request: 2, Revision: "good", Verdict: Released, Applied: []string{"reached"}},
		{Request: 3, Revision: "good", Repeats: true, Applied: []string{"converged"}},
		{Request: 4, Revision: "bad", Verdict: Rejected, Gate: true},
		{Request: 5, Revision: "bad", Rollout: 4, Open: true, Applied: []string{"canary"}},
		{Request: 6, Revision: "bad", Repeats: true, Applied: []string{"arrival"}},
		{Request: 8, Revision: "bad", Rollout: 7, Applied: []string{"canceled"}},
		{Request: 10, Revision: "bad", Rollout: 9, Open: true, Applied: []string{"requested again"}},
		{Request: 11, Revision: "newer", Applied: []string{"candidate"}},
	})
	for host, want := range map[string]bool{
		"new": true, "offline": true, "canary": true, "arrival": true, "canceled": true,
		"reached": false, "converged": false, "requested again": false, "candidate": false,
	} {
		if got := history.Lacks(host); got != want {
			t.Errorf("%s: expected Lacks to be %t, got %t", host, want, got)
		}
	}
}

func TestJournalKeepsTheLastRevisionsBehindManyReleasesOfOne(t *testing.T) {
	var events []Event
	for i := range 100 {
		e := Event{Request: int64(i + 1), Revision: fmt.Sprint(min(i, 14)), Verdict: Released, Applied: []string{"web1"}}
		events = Derive(append(events, e)).Events
	}
	var got []string
	for _, r := range Derive(events).Releases {
		got = append(got, r.Revision.ID)
	}
	if text := strings.Join(got, " "); text != "14 13 12 11 10 9 8 7 6 5" || len(events) > 2*KeptReleases {
		t.Errorf("expected the last ten revisions in few events, got %s in %d", text, len(events))
	}
}

func TestWavesOutlastTheRunsThatRepeatThem(t *testing.T) {
	var h History
	for _, e := range []Event{
		{Request: 1, Run: "old", Verdict: Released, Applied: []string{"a", "b"}},
		{Request: 2, Verdict: Released},
		{Request: 3, Run: "wave 1", Applied: []string{"a"}},
		{Request: 4, Run: "wave 2", Applied: []string{"b"}},
		{Request: 5, Run: "follow 1", Repeats: true, Applied: []string{"a", "b"}},
		{Request: 6, Run: "follow 2", Repeats: true, Applied: []string{"a", "b"}},
	} {
		e.Revision = "r"
		h = Derive(append(h.Events, e))
	}
	if diff := cmp.Diff([]string{"wave 2", "wave 1"}, h.FullRuns["r"]); diff != "" {
		t.Errorf("expected the waves of the latest release:\n%s", diff)
	}
}

func TestFullRunsOutlastARollback(t *testing.T) {
	both := []string{"a", "b"}
	var h History
	for _, e := range []Event{
		{Request: 1, Revision: "first", Run: "first", Verdict: Released, Applied: both},
		{Request: 2, Revision: "good", Run: "good", Verdict: Released, Applied: both},
		{Request: 3, Revision: "bad", Run: "bad", Verdict: Released, Applied: both},
		{Request: 4, Revision: "bad", Verdict: Rejected, RolledBack: true},
		{Request: 5, Revision: "good", Run: "wave", Rollback: true, Applied: both},
		{Request: 6, Revision: "good", Run: "rollback", Rollback: true, Verdict: Released, Applied: both},
		{Request: 7, Revision: "good", Run: "follow", Repeats: true, Applied: both},
	} {
		h = Derive(append(h.Events, e))
	}
	if diff := cmp.Diff([]string{"rollback", "wave", "bad", "good"}, h.FullRuns["good"]); diff != "" {
		t.Errorf("expected the runs back to the release that was restored:\n%s", diff)
	}

	h = Derive(append(h.Events, Event{Request: 8, Revision: "good", Run: "full", Verdict: Released, Applied: both}))
	if diff := cmp.Diff([]string{"full"}, h.FullRuns["good"]); diff != "" {
		t.Errorf("expected only the next release:\n%s", diff)
	}
}

func TestStoredJournalsOpenWhole(t *testing.T) {
	for _, name := range []string{"journal-1.json", "journal-2.json", "journal-3.json", "journal-4.json"} {
		stored, err := os.ReadFile("testdata/" + name)
		var j Journal
		if err := errors.Join(err, json.Unmarshal(stored, &j)); err != nil {
			t.Fatal(err)
		}
		j.Events = Derive(j.Events).Events
		if text, err := json.Marshal(j); string(text)+"\n" != string(stored) {
			t.Errorf("%s: expected the same journal, got %s, %v", name, text, err)
		}
	}
}

// Journals store IDs, so the same spec must keep its ID.
func TestIDIsStable(t *testing.T) {
	s := model.RunSpec{Content: model.Content{Commit: "2dd103ed"}, Definition: &model.Definition{Vars: map[string]json.RawMessage{"a": []byte("1")}}}
	if got, want := ID(s), "b1bc7ed0a7f0"; got != want {
		t.Errorf("expected %s, got %s", want, got)
	}
}

func TestRunWithTagsDoesNotGiveAHostTheRelease(t *testing.T) {
	history := Derive(Derive([]Event{
		{Request: 1, Revision: "old", Verdict: Released, Applied: []string{"behind"}},
		{Request: 2, Revision: "good", Verdict: Released, Applied: []string{"current", "canary"}},
		{Request: 3, Revision: "bad", Verdict: Rejected, Gate: true, Applied: []string{"canary"}},
		{Request: 4, Revision: "tagged", PartOf: "good", Applied: []string{"behind", "current", "canary", "new"}},
	}).Events)
	for host, want := range map[string]bool{"behind": true, "canary": true, "new": true, "current": false} {
		if got := history.Lacks(host); got != want {
			t.Errorf("%s: expected Lacks to be %t, got %t", host, want, got)
		}
	}
}
