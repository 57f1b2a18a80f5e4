package rollouts_test

import (
	"slices"
	"testing"

	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestResumeOfSlicedStepRepeatsOnlyUnfinishedHosts(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		s := newSliced(t)
		id := submit(s.Rig, s.ana, "release", model.Options{})
		s.EndOldest("web1 web3")
		s.EndOldest("web2:failed web4")
		for _, outcome := range []string{"web2:failed", "web2"} {
			s.Is(id, model.PipelineFailed, "web2")
			must(t, s.Rollouts.Act(s.ana, id, model.PipelineResume, ""))
			if hosts := s.Running().Options.Hosts; !slices.Equal(hosts, []string{"web2"}) {
				t.Fatalf("expected a run on web2, got one on %q", hosts)
			}
			s.EndOldest(outcome)
		}
		attempts := s.Is(id, model.PipelineSucceeded, "").Stages[0].Attempts
		if len(attempts) != 1 {
			t.Errorf("expected one request for the step, got %+v", attempts)
		}
		s.Is(attempts[0].Request, model.PipelineSucceeded, "")
	})
}

func TestResumeOfNestedStepsRepeatsOnlyUnfinishedSteps(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, now := worktest.InDirectory(t, jobsOfRelease+"  outer: {steps: [release]}\n")
		r := worktest.NewRig(t, e, now)
		id := submit(r, ana, "outer", model.Options{})
		for _, job := range []string{"build", "migrate", "site"} {
			endsJob(r, job, "web1")
		}
		endsJob(r, "verify", "web1", "web1")
		endsJob(r, "alert", "web1")
		must(t, e.Rollouts.Act(ana, id, model.PipelineResume, ""))
		endsJob(r, "verify", "web1")
		r.Is(id, model.PipelineSucceeded, "")
	})
}

func TestResumeOfOlderRequestDoesNotBlockNewerOne(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		s := newSliced(t)
		older := s.run(model.Options{}, "web1 web3", "web2:lost web4")
		newer := s.run(model.Options{}, "web1 web3", "web2:lost web4")
		for _, id := range []int64{older, newer} {
			must(t, s.Rollouts.Act(s.ana, id, model.PipelineResume, ""))
			s.EndOldest("web2")
			s.Is(id, model.PipelineSucceeded, "")
		}
	})
}
