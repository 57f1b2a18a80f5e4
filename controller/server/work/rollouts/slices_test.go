package rollouts_test

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/work/rollouts"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

// sliced is a rig whose job site has slices of two hosts, and is the step of the job release.
type sliced struct {
	*worktest.Rig
	ana   context.Context
	plays map[string]string
}

func newSliced(t *testing.T) *sliced {
	t.Helper()
	e, ana, now := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml, slice_size: 2}\n  release: {steps: [site]}\n")
	s := &sliced{worktest.NewRig(t, e, now), ana, map[string]string{"site.yml": "web1 web2 web3 web4"}}
	e.Executor.System = worktest.Listing{System: e.Executor.System, Hosts: s.plays, End: t.Context().Done()}
	e.Rollouts.Inventory = func(context.Context, *model.Request) ([]string, bool, error) {
		return strings.Fields(s.plays["site.yml"]), true, nil
	}
	return s
}

// run requests site, and ends its slices with outcomes as in Rig.EndOldest.
func (s *sliced) run(o model.Options, outcomes ...string) int64 {
	s.T.Helper()
	s.Wait(time.Minute)
	id := worktest.Ask(s.ana, s.T, s.Server, o).ID
	for _, slice := range outcomes {
		s.EndOldest(slice)
	}
	return id
}

func (s *sliced) results(p *model.Pipeline) *rollouts.PipelineResults {
	s.T.Helper()
	results, err := s.Rollouts.PipelineResults(s.ana, p)
	must(s.T, err)
	return results
}

func TestResumeDoesNotOverwriteLaterRun(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		s := newSliced(t)
		old := s.run(model.Options{}, "web1 web3", "web2:failed web4")

		// Neither a check, nor a run on other hosts, nor its own attempt is in the way.
		s.run(model.Options{Check: true}, "web1 web3", "web2 web4")
		s.plays["site.yml"] = "web1"
		s.run(model.Options{Hosts: []string{"web1"}}, "web1")
		s.plays["site.yml"] = "web1 web2 web3 web4"
		must(t, s.Rollouts.Act(s.ana, old, model.PipelineResume, ""))
		s.EndOldest("web2:failed")
		if r := s.results(s.Is(old, model.PipelineFailed, "web2")); !slices.Equal(r.ToResume, []string{"web2"}) || r.ResumeRefusal != "" {
			t.Errorf("expected that web2 can be resumed, got %+v", r)
		}

		newer := s.run(model.Options{}, "web1 web3", "web2 web4")
		want := "on web2. The latest is request " + strconv.FormatInt(newer, 10) + "."
		refuses(s.Rig, s.ana, old, model.PipelineResume, want)
		if r := s.results(s.Is(old, model.PipelineFailed, "web2")); len(r.ToResume) > 0 || !strings.Contains(r.ResumeRefusal, want) {
			t.Errorf("expected only the refusal, got %+v", r)
		}
	})
}

func TestResumeOfSlicedStepDoesNotOverwriteLaterRun(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		s := newSliced(t)
		release, err := s.Requests.Submit(s.ana, "infra", "release", model.Options{}, "")
		must(t, err)
		s.EndOldest("web1 web3")
		s.EndOldest("web2:failed web4")
		if r := s.results(s.Is(release.ID, model.PipelineFailed, "")); r.ResumeRefusal != "" {
			t.Errorf("expected no refusal, got %q", r.ResumeRefusal)
		}
		s.run(model.Options{}, "web1 web3", "web2 web4")
		refuses(s.Rig, s.ana, release.ID, model.PipelineResume, "would overwrite a later run")
	})
}

func TestResumeLeavesOutHostsThatHaveLeft(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		s := newSliced(t)
		id := s.run(model.Options{}, "web1:failed web3:failed", "web2 web4:failed")
		s.plays["site.yml"] = "web1 web2"
		must(t, s.Rollouts.Act(s.ana, id, model.PipelineResume, ""))
		s.EndOldest("web1")
		p := s.Is(id, model.PipelineSucceeded, "These hosts have left: web3, web4.")
		if c := s.results(p).Counts; c.Changed != 2 || c.Hosts() != 2 {
			t.Errorf("expected only the two hosts that stayed, got %+v", c)
		}
	})
}

func TestSlicesWhoseHostsHaveAllLeftStayFailed(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		s := newSliced(t)
		id := s.run(model.Options{}, "web1:failed web3:failed", "web2:failed web4:failed")
		s.plays["site.yml"] = "web5"
		must(t, s.Rollouts.Act(s.ana, id, model.PipelineResume, ""))
		s.Is(id, model.PipelineFailed, "These hosts have left: web1, web2, web3, web4.")
		s.Wait(time.Minute)
		refuses(s.Rig, s.ana, id, model.PipelineResume, "no host is left")
	})
}

func TestSlicesThatNeverStartedDoNotOverwriteLaterRun(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		s := newSliced(t)
		s.plays["site.yml"] = ""
		id := s.run(model.Options{})
		if r := s.results(s.Is(id, model.PipelineFailed, "match no host")); r.ResumeRefusal != "" {
			t.Errorf("expected no refusal, got %q", r.ResumeRefusal)
		}
		s.plays["site.yml"] = "web1"
		s.run(model.Options{}, "web1")
		refuses(s.Rig, s.ana, id, model.PipelineResume, "would overwrite a later run")
	})
}

func TestSliceWithoutRecordCountsAsIncomplete(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		s := newSliced(t)
		id := s.run(model.Options{}, "web1 web3", "web2:failed web4:failed")
		p := s.Is(id, model.PipelineFailed, "")
		last := &p.Stages[1].Attempts[0]
		last.Run, last.EndedEarly = "", true
		if c := s.results(p).Counts; c.Changed != 2 || c.Incomplete != 2 || c.Hosts() != 4 {
			t.Errorf("expected 2 changed and 2 incomplete hosts, got %+v", c)
		}

		servers, err := s.DB.ServersOfParts(s.ana, id)
		if err != nil || len(servers) != 2 || servers[last.Request].ID != s.Cluster.ID {
			t.Errorf("expected this server for both slices, got %+v, %v", servers, err)
		}
	})
}
