package pipeline

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
)

var start = time.Date(2026, 1, 3, 2, 0, 0, 0, time.UTC)

// eventOf returns the event with a name for the stage that it would concern, and its time.
func eventOf(p *model.Pipeline, name string) (Event, time.Time) {
	stage := slices.IndexFunc(p.Stages, HasRequest)
	if stage < 0 {
		stage = Due(p)
	}
	later := start
	if at := Deadline(p); !at.IsZero() {
		later = at
	}
	wave := func(name string, hosts ...string) model.Stage {
		return model.Stage{Kind: model.StageWave, Name: name, Hosts: hosts}
	}
	approval := model.Stage{Kind: model.StageApproval, Name: "approval", Team: "leads"}
	switch name {
	case "prepare":
		return Prepared{MaxFailures: 1, Stages: map[model.PipelineKind][]model.Stage{
			model.PipelineRollout: {wave("one", "a", "b"), approval, wave("two", "c", "d")},
			model.PipelineSteps:   {{Kind: model.StageStep, Name: "one"}, approval, {Kind: model.StageStep, Name: "two"}, {Kind: model.StageOnFailure, Name: "alert"}},
			model.PipelineSlices:  {{Kind: model.StageSlice, Name: "one", Hosts: []string{"a", "b"}}, {Kind: model.StageSlice, Name: "two", Hosts: []string{"c", "d"}}},
		}[p.Kind]}, start
	case "refuse":
		return Prepared{Refusal: "No."}, start
	case "start":
		n := int64(1)
		for _, s := range p.Stages {
			n += int64(len(s.Attempts))
		}
		return Started{Stage: Due(p), Request: n}, start
	case "succeed", "lose", "crash", "deny":
		e := Ended{Stage: stage, Outcome: map[string]Outcome{"lose": HostsFailed, "crash": Failed, "deny": NotRun}[name]}
		if name == "lose" && stage >= 0 && len(p.Stages[stage].Hosts) > 0 {
			e.Failed = Hosts(p.Stages[stage])[:1]
		}
		return e, start
	case "owe":
		e, now := eventOf(p, "lose")
		ended, _ := e.(Ended)
		ended.Due = ended.Failed
		return ended, now
	case "passed", "failed", "inconclusive":
		return Evaluated{Results: []model.GateResult{{Verdict: model.GatePassed}, {Verdict: model.Verdict(name)}}}, later
	case "early":
		return Evaluated{Results: []model.GateResult{{Verdict: model.GatePassed}}}, start
	case "tick":
		return Tick{}, later
	case "undo?":
		return Action{Action: model.PipelineUndo, User: "ana", Team: "leads"}, start
	}
	return Action{Action: model.PipelineAction(name), User: "ana"}, start
}

// play returns a pipeline after some events. The first word is its kind, with "+undo" or "-gates".
func play(t *testing.T, script string) *model.Pipeline {
	t.Helper()
	words := strings.Fields(script)
	kind, noGates := strings.CutSuffix(words[0], "-gates")
	kind, undo := strings.CutSuffix(kind, "+undo")
	p := &model.Pipeline{Kind: model.PipelineKind(kind), State: model.PipelineRunning, Bake: time.Minute, ApprovalTimeout: time.Hour, Gated: !noGates, UndoOnFailure: undo}
	for _, name := range words[1:] {
		e, now := eventOf(p, name)
		var ok bool
		if p, ok = Next(p, e, now); !ok {
			t.Fatalf("%s: expected %s to apply in the state %s", script, name, p.State)
		}
	}
	return p
}

func TestNextForEveryStateAndEvent(t *testing.T) {
	events := strings.Fields("prepare refuse start succeed lose crash deny passed failed inconclusive early tick pause resume skip cancel undo undo? approve reject other")
	const (
		baking   = "rollout prepare start succeed"
		second   = baking + " passed approve start"
		undoable = " undo:undoing undo?:awaiting_approval"
	)
	for script, want := range map[string]string{
		"rollout":                                             "prepare:running refuse:failed pause:paused cancel:canceled",
		"rollout refuse":                                      "",
		"rollout prepare":                                     "start:running succeed:running lose:running crash:halted deny:halted pause:paused cancel:canceled",
		"rollout prepare start":                               "succeed:running lose:running crash:halted deny:halted pause:paused cancel:running",
		"rollout prepare start pause":                         "succeed:paused lose:paused crash:halted deny:halted resume:running cancel:paused",
		"rollout prepare start cancel":                        "succeed:canceled lose:canceled crash:canceled deny:canceled",
		"rollout prepare start owe":                           "resume:running skip:running cancel:canceled" + undoable,
		"rollout+undo prepare start owe":                      "resume:running skip:running cancel:canceled" + undoable,
		"rollout prepare start owe skip":                      "passed:awaiting_approval failed:halted inconclusive:paused pause:paused cancel:canceled" + undoable,
		"rollout prepare start lose passed approve start owe": "resume:running cancel:canceled" + undoable,
		"rollout prepare start deny":                          "resume:running cancel:canceled",
		"rollout prepare start crash":                         "resume:running cancel:canceled" + undoable,

		baking:                         "passed:awaiting_approval failed:halted inconclusive:paused pause:paused cancel:canceled" + undoable,
		baking + " pause":              "resume:running cancel:canceled" + undoable,
		baking + " inconclusive":       "resume:running skip:awaiting_approval cancel:canceled" + undoable,
		baking + " failed":             "resume:running skip:awaiting_approval cancel:canceled" + undoable,
		baking + " passed":             "tick:canceled approve:running reject:canceled cancel:canceled" + undoable,
		baking + " cancel":             undoable,
		baking + " failed undo?":       "tick:halted approve:undoing reject:halted cancel:canceled",
		baking + " undo?":              "tick:paused approve:undoing reject:paused cancel:canceled",
		baking + " undo":               "start:undoing succeed:undone lose:partly_undone crash:partly_undone deny:partly_undone cancel:partly_undone",
		baking + " undo start":         "succeed:undone lose:partly_undone crash:partly_undone deny:partly_undone cancel:undoing",
		baking + " undo start succeed": "",
		baking + " undo start lose":    undoable,

		second + " succeed":              "passed:succeeded failed:halted inconclusive:paused pause:paused cancel:canceled" + undoable,
		second + " succeed passed":       undoable,
		second + " succeed passed undo?": "tick:succeeded approve:undoing reject:succeeded cancel:succeeded",

		"rollout-gates prepare start succeed": "tick:awaiting_approval pause:paused cancel:canceled" + undoable,
		"rollout+undo prepare start":          "succeed:running lose:running crash:undoing deny:halted pause:paused cancel:running",
		"rollout+undo prepare start succeed":  "passed:awaiting_approval failed:undoing inconclusive:paused pause:paused cancel:canceled" + undoable,

		"steps prepare start":                       "succeed:awaiting_approval lose:running crash:running deny:running pause:paused cancel:running",
		"steps prepare start succeed":               "tick:canceled approve:running reject:canceled cancel:canceled",
		"steps prepare start succeed approve start": "succeed:succeeded lose:running crash:running deny:running pause:paused cancel:running",
		"steps prepare start crash start":           "succeed:failed lose:failed crash:failed deny:failed pause:paused cancel:running",
		"steps prepare start crash start succeed":   "resume:running",

		"slices prepare start":                   "start:running succeed:running lose:running crash:running deny:running pause:paused cancel:running",
		"slices prepare start start succeed":     "succeed:succeeded lose:failed crash:failed deny:failed pause:paused cancel:running",
		"slices prepare start start lose":        "succeed:failed lose:failed crash:failed deny:failed pause:paused cancel:running",
		"slices prepare start start cancel deny": "succeed:canceled lose:canceled crash:canceled deny:canceled",
	} {
		p, got, expected := play(t, script), map[string]string{}, map[string]string{}
		before, _ := json.Marshal(p)
		for _, name := range events {
			e, now := eventOf(p, name)
			if next, ok := Next(p, e, now); ok {
				got[name] = string(next.State)
			}
		}
		for pair := range strings.FieldsSeq(want) {
			name, state, _ := strings.Cut(pair, ":")
			expected[name] = state
		}
		if !maps.Equal(got, expected) {
			t.Errorf("%s:\ngot  %v\nwant %v", script, got, expected)
		}
		if after, _ := json.Marshal(p); string(after) != string(before) {
			t.Errorf("%s: expected Next not to modify its argument", script)
		}
	}
}

func TestNextStage(t *testing.T) {
	const both = "rollout prepare start lose passed approve start"
	for script, want := range map[string]string{
		both + " lose":                                    "halted",
		both + " lose resume":                             "two on c",
		both + " lose resume start deny resume":           "two on c",
		both + " crash resume":                            "two on c d",
		both + " lose resume start succeed passed":        "succeeded",
		both + " lose resume start succeed undo":          "Undo of two, attempt 2 on c",
		both + " lose resume start succeed undo deny":     "Undo of two, attempt 1 on c d",
		both + " lose undo start lose":                    "Undo of one on a b",
		both + " lose undo succeed":                       "Undo of one on a b",
		both + " lose undo succeed crash undo":            "Undo of one on a b",
		both + " lose undo crash":                         "partly_undone",
		both + " lose undo crash undo succeed succeed":    "undone",
		both + " lose undo? reject resume":                "two on c",
		both + " succeed failed resume passed":            "succeeded",
		both + " succeed undo? reject resume passed":      "succeeded",
		"rollout prepare start crash resume start cancel": "running",

		"steps prepare succeed approve start crash":                        "alert on ",
		"steps prepare succeed approve start pause crash resume":           "alert on ",
		"steps prepare succeed approve start crash succeed resume":         "two on ",
		"steps prepare succeed approve start crash succeed resume crash":   "alert on ",
		"steps prepare succeed approve start crash succeed resume succeed": "succeeded",
		"slices prepare start start succeed lose resume":                   "two on c",
	} {
		p := play(t, script)
		got := string(p.State)
		if i := Due(p); i >= 0 {
			got = p.Stages[i].Name + " on " + strings.Join(Hosts(p.Stages[i]), " ")
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", script, got, want)
		}
	}
}
