package rollouts_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

// withKeys is newSliced for a job with other keys, and with the prompt version.
func withKeys(t *testing.T, keys string) *sliced {
	t.Helper()
	e, ana, now := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml, prompts: {version: {default: v}}, "+keys+"}\n")
	s := &sliced{worktest.NewRig(t, e, now), ana, map[string]string{"site.yml": "web1 web2 web3 web4"}}
	e.Executor.System = worktest.Listing{System: e.Executor.System, Hosts: s.plays, End: t.Context().Done()}
	e.Rollouts.Inventory = func(context.Context, *model.Request) ([]string, bool, error) {
		return strings.Fields(s.plays["site.yml"]), true, nil
	}
	return s
}

// expectRelease expects the request of the latest release, or 0 for none.
func (s *sliced) expectRelease(when string, want int64) {
	s.T.Helper()
	history, err := s.History.Revisions(s.T.Context(), "infra", "site")
	must(s.T, err)
	var got int64
	if history.Released != nil {
		got = history.Released.Request
	}
	if got != want {
		s.T.Errorf("%s: expected the release of request %d, got that of %d", when, want, got)
	}
	s.ExpectSameRevisionsByHost(when, history)
}

func (s *sliced) resume(id int64) {
	s.T.Helper()
	s.Wait(time.Minute)
	must(s.T, s.Rollouts.Act(s.ana, id, model.PipelineResume, ""))
	s.Settle()
}

func TestSlicesReleaseWhenOneRunWould(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		keys, first, second string
		releases            bool
	}{
		"all succeed":             {"", "web1 web3", "web2 web4", true},
		"a host is unreachable":   {"", "web1 web3", "web2:lost web4", true},
		"a slice is unreachable":  {"", "web1 web3", "web2:lost web4:lost", true},
		"all are unreachable":     {"", "web1:lost web3:lost", "web2:lost web4:lost", false},
		"a task fails":            {"", "web1 web3:failed", "web2:lost web4", false},
		"within max_failures":     {"max_failures: 1", "web1 web3", "web2:failed web4", true},
		"max_failures of the job": {"max_failures: 1", "web1 web3:failed", "web2:failed web4", false},
	} {
		t.Run(name, func(t *testing.T) {
			for keys, runs := range map[string][]string{"": {c.first + " " + c.second}, "slice_size: 2, ": {c.first, c.second}} {
				storetest.Simulate(t, func(t *testing.T) {
					s := withKeys(t, keys+c.keys)
					id := s.run(model.Options{}, runs...)
					if !c.releases {
						id = 0
					}
					s.expectRelease("with {"+keys+"}", id)
				})
			}
		})
	}
}

func TestLostSlicePreventsARelease(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		s := newSliced(t)
		id := s.run(model.Options{}, "web1:lost web3")
		s.expectRelease("while a slice runs", 0)
		must(t, s.Finish(s.ana, s.Running(), &store.RequestRun{Orphaned: true}))
		s.Wait(time.Minute)
		s.Is(id, model.PipelineFailed, "")
		s.expectRelease("after its end", 0)
	})
}

func TestResumeDoesNotTakeBackARelease(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		s := newSliced(t)
		id := s.run(model.Options{}, "web1 web3", "web2:lost web4")
		s.resume(id)
		s.expectRelease("during the resume", id)
		s.EndOldest("web2:failed")
		s.expectRelease("after a failed resume", id)
	})
}

func TestResumeReleasesOnceNoTaskHasFailed(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		first, second string
		releases      bool
	}{
		"the failed host succeeds":       {"web1", "web2:lost", true},
		"the failed host is unreachable": {"web1:lost", "web2", false},
		"the unreachable host fails":     {"web1", "web2:failed", false},
	} {
		t.Run(name, func(t *testing.T) {
			storetest.Simulate(t, func(t *testing.T) {
				s := newSliced(t)
				id := s.run(model.Options{}, "web1:failed web3", "web2:lost web4")
				s.resume(id)
				s.EndOldest(c.first)
				s.expectRelease("during the resume", 0)
				s.EndOldest(c.second)
				if !c.releases {
					id = 0
				}
				s.expectRelease("after the resume", id)
			})
		})
	}
}

func TestResumeDoesNotReplaceALaterRelease(t *testing.T) {
	t.Parallel()
	for _, outcome := range []string{"web2:lost", "web2:failed"} {
		storetest.Simulate(t, func(t *testing.T) {
			s := withKeys(t, "slice_size: 2")
			old := s.run(model.Options{Answers: map[string]string{"version": "1"}}, "web1 web3", outcome+" web4")
			newer := s.run(model.Options{Answers: map[string]string{"version": "2"}}, "web1 web3", "web2:lost web4")
			s.resume(old)
			s.EndOldest("web2")
			s.Is(old, model.PipelineSucceeded, "")
			s.expectRelease("after the resume", newer)
			s.ExpectRevisions("after the resume", "released [web1 web3 web4], superseded [web2]")
		})
	}
}
