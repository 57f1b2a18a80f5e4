package pipeline

import (
	"encoding/json"
	"maps"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
)

// sliced is a pipeline with the slices "a b" and "c d".
type sliced struct {
	t *testing.T
	*model.Pipeline
	now time.Time
}

func newSliced(t *testing.T, check, sequential bool) *sliced {
	s := &sliced{t, &model.Pipeline{Kind: model.PipelineSlices, State: model.PipelineRunning, Check: check}, start}
	s.on(Prepared{Sequential: sequential, Stages: []model.Stage{
		{Kind: model.StageSlice, Name: "one", Hosts: []string{"a", "b"}, Server: "A"},
		{Kind: model.StageSlice, Name: "two", Hosts: []string{"c", "d"}, Server: "B"},
	}})
	return s
}

// on applies events, which must leave the earlier pipeline as it was.
func (s *sliced) on(events ...Event) {
	s.t.Helper()
	for _, e := range events {
		s.now = s.now.Add(time.Second)
		before, _ := json.Marshal(s.Pipeline)
		next, ok := Next(s.Pipeline, e, s.now)
		if after, _ := json.Marshal(s.Pipeline); !ok || string(before) != string(after) {
			s.t.Fatalf("%+v was refused, or has modified %s", e, before)
		}
		s.Pipeline = next
	}
}

// starts starts all slices that are due, and expects their hosts.
func (s *sliced) starts(want string) {
	s.t.Helper()
	var got []string
	for i := Due(s.Pipeline); i >= 0; i = Due(s.Pipeline) {
		got = append(got, Hosts(s.Stages[i])...)
		s.on(Started{Stage: i, Request: s.now.Unix()})
	}
	if strings.Join(got, " ") != want {
		s.t.Fatalf("expected runs on %q, got %q", want, got)
	}
}

func (s *sliced) is(state model.PipelineState, toResume string) {
	s.t.Helper()
	if got := strings.Join(ResumeHosts(s.Pipeline), " "); s.State != state || got != toResume {
		s.t.Fatalf("expected %s with %q to resume, got %s with %q: %s", state, toResume, s.State, got, s.Message)
	}
}

var (
	resumeSlices = Action{Action: model.PipelineResume, User: "ana"}
	lostSlice    = Ended{Outcome: Failed, Interrupted: true, AwaitsServer: "A", Message: "Lost."}
	lostCheck    = Ended{Outcome: Failed, Interrupted: true, Run: "old"}
)

func TestLostSliceIsNotRepeatedByItself(t *testing.T) {
	s := newSliced(t, false, false)
	s.starts("a b c d")
	s.on(lostSlice, Ended{Stage: 1, Outcome: HostsFailed, Failed: []string{"d"}})
	s.starts("")
	s.is(model.PipelineFailed, "a b d")
	if want := "one failed. Lost. The job has not succeeded on 3 hosts: "; !strings.HasPrefix(s.Message, want) || AwaitedServer(s.Stages[0]) != "A" {
		t.Errorf("expected %q and a wait for A, got %+v", want, s.Pipeline)
	}
}

func TestConfirmedSliceResumesOnlyUnfinishedHosts(t *testing.T) {
	for name, c := range map[string]struct {
		ended    Ended
		state    model.PipelineState
		toResume string
	}{
		"finished":    {Ended{}, model.PipelineSucceeded, ""},
		"one failed":  {Ended{Outcome: HostsFailed, Failed: []string{"a"}}, model.PipelineFailed, "a"},
		"stopped":     {Ended{Outcome: Failed, Interrupted: true, Completed: []string{"a"}}, model.PipelineFailed, "b"},
		"killed, too": {Ended{Outcome: Failed, Interrupted: true}, model.PipelineFailed, "a b"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSliced(t, false, false)
			s.starts("a b c d")
			s.on(lostSlice, Ended{Stage: 1})
			finished := s.Finished
			s.on(Confirmed{c.ended})
			s.is(c.state, c.toResume)
			s.starts("")
			if _, again := Next(s.Pipeline, Confirmed{}, s.now); again || !s.Finished.Equal(finished) {
				t.Errorf("expected one confirmation that keeps the time of the end, got %+v", s.Pipeline)
			}
			if c.toResume != "" {
				s.on(resumeSlices)
				s.starts(c.toResume)
			}
		})
	}
}

func TestSliceIsConfirmedWhileOthersRun(t *testing.T) {
	s := newSliced(t, false, false)
	s.starts("a b c d")
	s.on(lostSlice, Confirmed{})
	s.is(model.PipelineRunning, "")
	s.on(Ended{Stage: 1})
	s.is(model.PipelineSucceeded, "")
}

func TestResumedSliceIsNotConfirmed(t *testing.T) {
	s := newSliced(t, false, false)
	s.starts("a b c d")
	s.on(lostSlice, Ended{Stage: 1}, resumeSlices)
	if _, ok := Next(s.Pipeline, Confirmed{}, s.now); ok {
		t.Error("expected the late outcome to be refused")
	}
}

func TestInterruptedCheckIsRepeated(t *testing.T) {
	s := newSliced(t, true, false)
	s.starts("a b c d")
	s.on(lostCheck, Ended{Stage: 1})
	if got := ProgressOf(s.Pipeline); got != (HostProgress{Total: 4, Succeeded: 2, NotStarted: 2}) || s.Stages[0].Server != "" {
		t.Errorf("expected two hosts that wait for any server, got %+v in %+v", got, s.Stages[0])
	}
	s.starts("a b")
	s.on(Ended{Run: "new"})
	s.is(model.PipelineSucceeded, "")
	if got := CountingAttempts(s.Stages[0]); !maps.Equal(got, map[string]int{"a": 1, "b": 1}) {
		t.Errorf("expected only the repetition to count, got %v", got)
	}
}

func TestCheckHasThreeAttempts(t *testing.T) {
	s := newSliced(t, true, false)
	s.starts("a b c d")
	s.on(Ended{Stage: 1})
	for range 2 {
		for range 2 {
			s.on(lostCheck)
			s.starts("a b")
		}
		s.on(lostCheck)
		s.is(model.PipelineFailed, "a b")
		s.on(resumeSlices)
		s.starts("a b")
	}
}

func TestStoppedCheckIsNotRepeated(t *testing.T) {
	s := newSliced(t, true, false)
	s.starts("a b c d")
	s.on(Ended{Stage: 1, Outcome: Failed}, Action{Action: model.PipelineCancel, User: "ana"}, lostCheck)
	s.starts("")
	s.is(model.PipelineCanceled, "")
}

func TestSequentialSlices(t *testing.T) {
	s := newSliced(t, false, true)
	s.starts("a b")
	s.on(Ended{})
	s.starts("c d")

	s = newSliced(t, false, true)
	s.starts("a b")
	s.on(Ended{Outcome: HostsFailed, Failed: []string{"b"}})
	s.is(model.PipelineFailed, "b c d")

	s = newSliced(t, false, true)
	s.starts("a b")
	s.on(lostSlice, Confirmed{})
	s.starts("")
	s.is(model.PipelineFailed, "c d")
	s.on(resumeSlices)
	s.starts("c d")
}
