package client

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestHostSummaryCountsUndoneHosts(t *testing.T) {
	for progress, want := range map[string]string{
		`{"total": 3, "succeeded": 3}`:                           "",
		`{"total": 4, "succeeded": 3, "not_started": 1}`:         " 3 of 4 succeeded.",
		`{"total": 3, "undone": 3}`:                              " Now 3 undone.",
		`{"total": 6, "undone": 3, "held": 1, "not_started": 2}`: " Now 3 undone, 1 held, 2 not started.",
		`{"total": 3, "undone": 1, "succeeded": 1, "failed": 1}`: " Now 1 undone, 1 not undone, 1 failed.",
		`{"total": 3, "failed": 3, "partly_undone": 2}`:          " Now 2 partly undone, 1 failed.",
	} {
		var p Pipeline
		if err := json.Unmarshal([]byte(`{"host_counts": {"changed": 3}, "progress": `+progress+`}`), &p); err != nil {
			t.Fatal(err)
		}
		want = "Hosts: 0 ok, 3 changed, 0 failed, 0 unreachable." + want
		if got := p.HostSummary(); got != want {
			t.Errorf("%s: expected %q, got %q", progress, want, got)
		}
	}
}

func TestWaveWithFailedHostsIsNotCalledSucceeded(t *testing.T) {
	for attempts, want := range map[string]string{
		`[{"failed_hosts": ["h1"]}]`:     "Stage 1, Canary: failures tolerated.",
		`[{"failed_hosts": ["h1"]}, {}]`: "Stage 1, Canary: succeeded.",
	} {
		s := Stage{Number: 1, Name: "Canary", Status: "succeeded"}
		if err := json.Unmarshal([]byte(attempts), &s.Attempts); err != nil {
			t.Fatal(err)
		}
		if got := s.Summary(); got != want {
			t.Errorf("%s: expected %q, got %q", attempts, want, got)
		}
	}
}

func TestSummariesOfLostSlices(t *testing.T) {
	var p Pipeline
	const text = `{"host_counts": {"changed": 4, "incomplete": 3}, "incomplete_changed": 3, "resume_refusal": "Not now."}`
	if err := json.Unmarshal([]byte(text), &p); err != nil {
		t.Fatal(err)
	}
	if got, want := p.HostSummary(), "Hosts: 0 ok, 1 changed, 0 failed, 0 unreachable, 3 incomplete."; got != want {
		t.Errorf("expected %q, got %q", want, got)
	}
	if got := p.Summary(); !strings.HasSuffix(got, " Not now.") {
		t.Errorf("expected the refusal, got %q", got)
	}
}

func TestProgressHasTheResultsOfAStageOnlyAtItsEnd(t *testing.T) {
	for status, want := range map[string]string{
		"baking": "Stage 1, Canary: baking.",
		"failed": "Stage 1, Canary: failed.\n  Verify: inconclusive.\n  Undrain: left drained.",
	} {
		s := Stage{Number: 1, Name: "Canary", Status: status}
		s.Health = []Result{{Name: "verify", Verdict: "inconclusive"}, {Name: "undrain", Verdict: "inconclusive"}}
		if got := s.Progress(); got != want {
			t.Errorf("expected %q, got %q", want, got)
		}
	}
}
