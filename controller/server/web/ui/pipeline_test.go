package ui_test

import (
	"math"
	"net/http"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/internal/testkit/sample"
)

func (s *site) addPipeline(p *model.Pipeline) {
	s.t.Helper()
	if err := sample.AddPipeline(s.t.Context(), s.services.DB, p, model.RunSpec{Requester: model.Requester{Kind: model.ByUser, Name: "ben"}}); err != nil {
		s.t.Fatal(err)
	}
}

func TestLargeRolloutHasASmallPage(t *testing.T) {
	s := newSite(t, projectWith(t, "jobs: {site: {playbook: site.yml}}"))
	p := sample.Rollout("infra", "site", 400, 25, 300)
	gate := &p.Stages[299].Gates[0]
	gate.Message, gate.Query, gate.Values[0].Host = "<i>message", "<i>query", "<i>host"
	gate.Chart[0].Wave, gate.Chart[1].Wave, gate.Chart[2].Wave = new(math.MaxFloat64), nil, new(-math.MaxFloat64)
	s.addPipeline(p)
	s.expect("/pipelines/1", "Halted", "299 of 400 stages succeeded", `class="anywhere">Wave 300</h2>`, "0.024, out of bounds", "max 0.01</text>", "&lt;i&gt;query")
	page := s.get("/pipelines/1", http.StatusOK)
	if len(page) > 60<<10 || strings.Contains(page, "<i>") || strings.Contains(page, "NaN") || strings.Contains(page, "Inf") {
		t.Errorf("expected a small page with escaped text and finite numbers, got %d bytes:\n%s", len(page), page)
	}
	s.expectRows(`#stage">(.*?)</a>`, map[string]string{"/pipelines/1?text=web10000": "Wave 400"})
	s.expect("/pipelines/1", "296 earlier", ">25 succeeded<", ">25 not started<", "98 later")
	s.expect("/pipelines/1?stage=2", "web26", "Passed")
	s.get("/pipelines/1?stage=401", http.StatusBadRequest)
	s.get("/pipelines/2", http.StatusNotFound)
	s.get("/requests/1", http.StatusSeeOther)
	for _, path := range []string{"/runs?state=halted&job=infra/site", "/jobs", "/jobs/infra/site"} {
		s.expect(path, `href="/pipelines/1"`, "Halted")
	}
}

func TestSlicesCountEachHostOnce(t *testing.T) {
	s := newSite(t, projectWith(t, "jobs: {site: {playbook: site.yml}}"))
	started := time.Now().Add(-time.Hour)
	attempt := func(failed string, hosts ...string) model.Attempt {
		started = started.Add(time.Minute)
		return model.Attempt{Run: s.add(sample.Run{Begun: started, Job: "infra/site", Hosts: hosts, Tasks: failOn(failed)}), Failed: strings.Fields(failed)}
	}
	interrupted := attempt("", "e", "f")
	interrupted.Failed = []string{"e", "f"}
	s.addPipeline(&model.Pipeline{Project: "infra", Job: "site", Kind: model.PipelineSlices, State: model.PipelineFailed, Stages: []model.Stage{
		{Kind: model.StageSlice, State: model.StageSucceeded, Attempts: []model.Attempt{attempt("b", "a", "b"), attempt("", "b")}},
		{Kind: model.StageSlice, State: model.StageFailed, Attempts: []model.Attempt{attempt("d", "c", "d")}},
		{Kind: model.StageSlice, State: model.StageSucceeded, Attempts: []model.Attempt{interrupted, attempt("", "e", "f")}},
	}})
	s.expect("/pipelines/1", `aria-label="5 ok, 1 failed"`)
	s.expectRows(`<td class="words"><span class="state \w+">(\w+)`, map[string]string{"/runs?kind=pipeline": "Failed"})
}

func TestRolloutThatLeftOutHeldHostsSaysSo(t *testing.T) {
	s := newSite(t, projectWith(t, "jobs: {site: {playbook: site.yml}}"))
	p := sample.Rollout("infra", "site", 1, 2, 1)
	p.State, p.Stages[0].State, p.Held = model.PipelineSucceeded, model.StageSucceeded, []string{"db1"}
	s.addPipeline(p)
	s.expect("/pipelines/1", "Hosts left out", "2 of 3 hosts succeeded", "1 held")
	s.expect("/runs", "Hosts left out")
}

func TestRollbackOfRolloutHasOneName(t *testing.T) {
	s := newSite(t, projectWith(t, "jobs: {site: {playbook: site.yml}}"))
	p := sample.Rollout("infra", "site", 1, 2, 1)
	p.State, p.Undo = model.PipelineUndoing, &model.PipelineUndoRequest{Rollback: true}
	s.addPipeline(p)
	s.expect("/runs", "Rolling back")
}

func TestUndoneRolloutDoesNotCountSuccesses(t *testing.T) {
	s := newSite(t, projectWith(t, "jobs: {site: {playbook: site.yml}}"))
	p := sample.Rollout("infra", "site", 1, 2, 1)
	p.State, p.Stages[0].State = model.PipelineUndone, model.StageSucceeded
	p.Stages = append(p.Stages, model.Stage{Kind: model.StageUndo, OfUndo: true, State: model.StageSucceeded, Hosts: p.Stages[0].Hosts, Attempts: p.Stages[0].Attempts})
	s.addPipeline(p)
	if page := s.get("/pipelines/1", http.StatusOK); !strings.Contains(page, ">2 undone<") || strings.Contains(page, "hosts succeeded") {
		t.Errorf("expected 2 undone hosts, and no count of successes:\n%s", page)
	}
	s.expect("/pipelines/1", `class="card is-changed"`)
	s.expectNone("/pipelines/1", "stage succeeded")
}

func TestEachStepShowsItsOwnHosts(t *testing.T) {
	s := newSite(t, projectWith(t, "jobs: {site: {playbook: site.yml}}"))
	good := s.add(sample.Run{Job: "infra/site", Hosts: sample.Names("web", 5), Tasks: failOn("")})
	bad := s.add(sample.Run{Job: "infra/site", Hosts: []string{"db1", "db2"}, Tasks: failOn("db1")})
	s.addPipeline(&model.Pipeline{Project: "infra", Job: "site", Kind: model.PipelineSteps, State: model.PipelineFailed, Stages: []model.Stage{
		{Kind: model.StageStep, State: model.StageSucceeded, Attempts: []model.Attempt{{Run: good}}},
		{Kind: model.StageStep, State: model.StageFailed, Attempts: []model.Attempt{{Run: bad, Failed: []string{"db1"}}}},
	}})
	s.expect("/pipelines/1", ">5 ok<", ">1 ok, 1 failed<")
	s.expectNone("/pipelines/1", `class="bar"`, "0 of 1 host")
}

func TestFleetShowsTheStageOfAnUndo(t *testing.T) {
	s := newSite(t, projectWith(t, "jobs: {site: {playbook: site.yml}}"))
	s.add(sample.Run{Begun: time.Now().Add(-time.Hour), Job: "infra/site", Hosts: []string{"a"}, Tasks: failOn("")})
	p := sample.Rollout("infra", "site", 1, 2, 1)
	p.State, p.Undo = model.PipelineUndoing, &model.PipelineUndoRequest{First: 1}
	p.Stages = append(p.Stages, model.Stage{Name: "Undo of Wave 1", Kind: model.StageUndo, OfUndo: true, State: model.StageRunning})
	s.addPipeline(p)
	s.expect("/", "Undo of Wave 1: Running")
}

func TestResumedWaveKeepsItsSuccesses(t *testing.T) {
	for state, word := range map[model.StageState]string{model.StageNotStarted: "Not yet repeated", model.StageRunning: "1 in progress"} {
		s := newSite(t, projectWith(t, "jobs: {site: {playbook: site.yml}}"))
		wave := model.Stage{Kind: model.StageWave, State: state, Hosts: []string{"a", "b", "c"}, Attempts: []model.Attempt{{Failed: []string{"b"}}}}
		if state == model.StageRunning {
			wave.Attempts = append(wave.Attempts, model.Attempt{})
		}
		s.addPipeline(&model.Pipeline{Project: "infra", Job: "site", Kind: model.PipelineRollout, State: model.PipelineRunning, Stages: []model.Stage{wave}})
		s.expect("/pipelines/1", "2 of 3 hosts succeeded", word)
	}
}

func TestWaveWithFailedHostsIsNotCalledSucceeded(t *testing.T) {
	s := newSite(t, projectWith(t, "jobs: {site: {playbook: site.yml}}"))
	wave := model.Stage{Kind: model.StageWave, State: model.StageSucceeded, Hosts: []string{"a", "b"}, Attempts: []model.Attempt{{Failed: []string{"a"}}}}
	s.addPipeline(&model.Pipeline{Project: "infra", Job: "site", Kind: model.PipelineRollout, State: model.PipelineRunning, Stages: []model.Stage{wave}})
	s.expect("/pipelines/1", "Failures tolerated")

	wave.Hosts = []string{"a"}
	s.addPipeline(&model.Pipeline{Project: "infra", Job: "site", Kind: model.PipelineRollout, State: model.PipelineRunning, Stages: []model.Stage{wave}})
	if page := s.get("/pipelines/2", http.StatusOK); strings.Contains(page, "Failures tolerated") || !strings.Contains(page, ">Failed<") {
		t.Errorf("expected a wave without a successful host to have failed, got %s", page)
	}
}

func TestListsMarkAPipelineInCheckMode(t *testing.T) {
	s := newSite(t, projectWith(t, "jobs: {site: {playbook: site.yml}}"))
	s.addPipeline(&model.Pipeline{Project: "infra", Job: "site", Kind: model.PipelineSteps, State: model.PipelineSucceeded, Check: true})
	for _, path := range []string{"/runs", "/jobs", "/jobs/infra/site"} {
		s.expect(path, "check mode</span>")
	}
}

func TestFleetAndJobsShowTheSameStatus(t *testing.T) {
	for ago, want := range map[time.Duration]int{time.Minute: 1, 2 * time.Hour: 0} {
		s := newSite(t, projectWith(t, "jobs: {site: {playbook: site.yml}}"))
		s.add(sample.Run{Begun: time.Now().Add(-time.Hour), Job: "infra/site", Hosts: []string{"a"}, Tasks: failOn("")})
		s.addPipeline(&model.Pipeline{Project: "infra", Job: "site", Kind: model.PipelineRollout, State: model.PipelineUndone, Finished: time.Now().Add(-ago)})
		for path, lists := range map[string]int{"/jobs": 1, "/": 2} {
			if got := strings.Count(s.get(path, http.StatusOK), ">Undone<"); got != want*lists {
				t.Errorf("%s, %s after the undo: expected Undone %d times, got %d", path, ago, want*lists, got)
			}
		}
	}
}

func TestHostsOfLostSliceAreIncompleteAndNotFailed(t *testing.T) {
	s := newSite(t, projectWith(t, "jobs: {site: {playbook: site.yml}}"))
	run := s.add(sample.Run{Begun: time.Now().Add(-time.Hour), Job: "infra/site", Hosts: []string{"a"}, Tasks: failOn("")})
	lost := []string{"b", "c", "d"}
	s.addPipeline(&model.Pipeline{Project: "infra", Job: "site", Kind: model.PipelineSlices, State: model.PipelineFailed, Stages: []model.Stage{
		{Kind: model.StageSlice, State: model.StageSucceeded, Hosts: []string{"a"}, Attempts: []model.Attempt{{Run: run}}},
		{Kind: model.StageSlice, State: model.StageFailed, Hosts: lost, Attempts: []model.Attempt{{Failed: lost, EndedEarly: true}}},
	}})
	s.expect("/pipelines/1", "1 of 4 hosts succeeded", ">3 incomplete<", "Hosts to resume")
	if page := s.get("/pipelines/1", http.StatusOK); strings.Contains(page, "3 failed") {
		t.Errorf("expected no failed hosts:\n%s", page)
	}
}
