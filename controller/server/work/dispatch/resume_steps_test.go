package dispatch

import (
	"slices"
	"testing"

	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
)

func TestResumeOfSlicedStepRepeatsOnlyUnfinishedHosts(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		s := newSliced(t)
		id := s.submit(s.ana, "release", model.Options{})
		s.ends("web1 web3")
		s.ends("web2:failed web4")
		for _, outcome := range []string{"web2:failed", "web2"} {
			s.is(id, model.PipelineFailed, "web2")
			must(t, s.Rollouts.Act(s.ana, id, model.PipelineResume, ""))
			if hosts := s.running().Options.Hosts; !slices.Equal(hosts, []string{"web2"}) {
				t.Fatalf("expected a run on web2, got one on %q", hosts)
			}
			s.ends(outcome)
		}
		attempts := s.is(id, model.PipelineSucceeded, "").Stages[0].Attempts
		if len(attempts) != 1 {
			t.Errorf("expected one request for the step, got %+v", attempts)
		}
		s.is(attempts[0].Request, model.PipelineSucceeded, "")
	})
}

func TestResumeOfNestedStepsRepeatsOnlyUnfinishedSteps(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, now := inDirectory(t, jobsOfRelease+"  outer: {steps: [release]}\n")
		r := newRig(t, e, now)
		id := r.submit(ana, "outer", model.Options{})
		for _, job := range []string{"build", "migrate", "site"} {
			r.endsJob(job, "web1")
		}
		r.endsJob("verify", "web1", "web1")
		r.endsJob("alert", "web1")
		must(t, e.Rollouts.Act(ana, id, model.PipelineResume, ""))
		r.endsJob("verify", "web1")
		r.is(id, model.PipelineSucceeded, "")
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
			s.ends("web2")
			s.is(id, model.PipelineSucceeded, "")
		}
	})
}
