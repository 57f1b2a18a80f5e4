package rollouts_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

const jobsOfRelease = `jobs:
  build: {playbook: site.yml}
  migrate: {playbook: site.yml}
  site: {playbook: site.yml}
  verify: {playbook: site.yml}
  alert: {playbook: site.yml}
  finish: {steps: [verify]}
  release: {steps: [build, migrate, site, finish], on_failure: alert}
`

// submit requests a job a minute later.
func submit(r *worktest.Rig, ctx context.Context, job string, o model.Options) int64 {
	r.T.Helper()
	r.Wait(time.Minute)
	q, err := r.Requests.Submit(ctx, "infra", job, o, "")
	must(r.T, err)
	return q.ID
}

// endsJob expects a run of a job, and ends it.
func endsJob(r *worktest.Rig, job, hosts string, failed ...string) {
	r.T.Helper()
	q := r.Running()
	if q.Job != job {
		r.T.Fatalf("expected a run of %s, got one of %s", job, q.Job)
	}
	r.Record(q, strings.Fields(hosts), failed)
}

func TestResumeOfStepsDoesNotOverwriteLaterRun(t *testing.T) {
	t.Parallel()
	web1, web2 := model.Options{Hosts: []string{"web1"}}, model.Options{Hosts: []string{"web2"}}
	for name, c := range map[string]struct {
		release model.Options // it fails in the step migrate
		job     string        // of the later run
		later   model.Options
		reaches string // "" if it has not ended
		refusal string
	}{
		"the failed step":       {job: "migrate", reaches: "web1", refusal: "later run of migrate on web1"},
		"a later step":          {job: "site", reaches: "web1 web2", refusal: "later run of site on web1, web2"},
		"a step within a step":  {job: "verify", reaches: "web1", refusal: "later run of verify on web1"},
		"a step that succeeded": {job: "build", reaches: "web1"},
		"on_failure":            {job: "alert", reaches: "web1"},
		"a check":               {job: "site", later: model.Options{Check: true}, reaches: "web1"},
		"the resume of a check": {release: model.Options{Check: true}, job: "site", reaches: "web1"},

		"within the hosts":   {release: web1, job: "site", reaches: "web1 web2", refusal: "on web1."},
		"outside the hosts":  {release: web1, job: "site", later: web2, reaches: "web2"},
		"within the limit":   {release: model.Options{Limit: "web1"}, job: "site", reaches: "web1 web2", refusal: "on web1."},
		"outside the limit":  {release: model.Options{Limit: "web1"}, job: "site", later: web2, reaches: "web2"},
		"within a pattern":   {release: model.Options{Limit: "web*"}, job: "site", later: web2, reaches: "web2", refusal: "on web2."},
		"in progress":        {job: "site", refusal: "has not ended"},
		"in progress, apart": {release: web1, job: "site", later: web2},
		"check in progress":  {job: "site", later: model.Options{Check: true}},
	} {
		t.Run(name, func(t *testing.T) {
			storetest.Simulate(t, func(t *testing.T) {
				e, ana, now := worktest.InDirectory(t, jobsOfRelease)
				r := worktest.NewRig(t, e, now)
				submit(r, ana, "site", model.Options{}) // an earlier run is never in the way
				endsJob(r, "site", "web1 web2")
				id := submit(r, ana, "release", c.release)
				endsJob(r, "build", "web1")
				endsJob(r, "migrate", "web1", "web1")
				endsJob(r, "alert", "web1")

				later := submit(r, ana, c.job, c.later)
				if c.reaches != "" {
					endsJob(r, c.job, c.reaches)
				}
				p := r.Is(id, model.PipelineFailed, "migrate failed")
				if offered := slices.Contains(e.Rollouts.Actions(ana, p), model.PipelineResume); offered != (c.refusal == "") {
					t.Errorf("Resume is offered: %t, with the refusal %q", offered, c.refusal)
				}
				if c.refusal == "" {
					must(t, e.Rollouts.Act(ana, id, model.PipelineResume, ""))
					return
				}
				refuses(r, ana, id, model.PipelineResume, c.refusal)
				refuses(r, ana, id, model.PipelineResume, fmt.Sprintf("request %d", later))
			})
		})
	}
}

func TestResumeTellsItsOwnStepsFromThoseOfLaterPipelines(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, now := worktest.InDirectory(t, jobsOfRelease)
		r := worktest.NewRig(t, e, now)
		id := submit(r, ana, "release", model.Options{})
		for _, job := range []string{"build", "migrate", "site"} {
			endsJob(r, job, "web1")
		}
		fail := func() {
			endsJob(r, "verify", "web1", "web1")
			endsJob(r, "alert", "web1")
			r.Wait(time.Minute)
		}
		fail()
		must(t, e.Rollouts.Act(ana, id, model.PipelineResume, ""))
		fail()

		later := submit(r, ana, "finish", model.Options{})
		endsJob(r, "verify", "web1")
		refuses(r, ana, id, model.PipelineResume, fmt.Sprintf("on web1. The latest is request %d.", later))
	})
}

func TestResumeCountsARepairAsTheReleaseThatItRepeats(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, now, _ := worktest.InGit(t, worktest.Remediated+"}\n  build: {playbook: site.yml}\n  release: {steps: [build, site]")
		r := worktest.NewRig(t, e, now)
		e.RunWith(t, model.Options{}, "cc")
		storetest.Exec(t, e.DB, "UPDATE requests SET begun = $1", now.UnixMilli()) // runs has another clock
		id := submit(r, ana, "release", model.Options{})
		endsJob(r, "build", "localhost", "localhost")

		e.RunWith(t, worktest.CheckOnly, "c.")
		if q, _ := e.Remediate(t, now); q == nil || !q.Options.Repeats() {
			t.Fatalf("expected a repair, got %+v", q)
		}
		endsJob(r, "site", "web1")
		must(t, e.Rollouts.Act(ana, id, model.PipelineResume, ""))
	})
}

func TestResumeJudgesTheStepsOfItsOwnCommit(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		finishingWith := func(job string) string {
			return "}\n  build: {playbook: site.yml}\n  release: {steps: [build, finish]}\n  finish: {steps: [" + job + "]"
		}
		e, ana, now, push := worktest.InGit(t, finishingWith("site"))
		r := worktest.NewRig(t, e, now)
		id := submit(r, ana, "release", model.Options{})
		endsJob(r, "build", "localhost", "localhost")

		push(finishingWith("build"))
		submit(r, ana, "site", model.Options{})
		endsJob(r, "site", "web1")
		refuses(r, ana, id, model.PipelineResume, "later run of site on web1")
	})
}

func TestResumeWithinAGroupIgnoresOtherGroups(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, now := worktest.InDirectory(t, "jobs:\n  build: {playbook: site.yml}\n  site: {playbook: site.yml}\n  release: {steps: [build, site]}\n")
		r := worktest.NewRig(t, e, now)
		id := submit(r, ana, "release", model.Options{Limit: "staging"})
		endsJob(r, "build", "web1", "web1")

		refusalAfterRunOn := func(host string) string {
			submit(r, ana, "site", model.Options{Hosts: []string{host}})
			q := r.Running()
			run, err := sample.Write(string(e.History.Records()), sample.Run{
				Begun: now.Add(time.Second), Job: q.FullName(), Request: q.ID, Hosts: []string{host}, Limit: host,
				AllHosts: []string{"web1", "web2"}, Groups: map[string][]string{"staging": {"web1"}, "production": {"web2"}},
				Tasks: []sample.Task{{Name: "Write"}},
			})
			must(t, err, e.History.Add(ana, run))
			results, err := e.Rollouts.PipelineResults(ana, r.Is(id, model.PipelineFailed, ""))
			must(t, err)
			return results.ResumeRefusal
		}
		if got := refusalAfterRunOn("web2"); got != "" {
			t.Errorf("expected no refusal after a run in production, got %q", got)
		}
		if got := refusalAfterRunOn("web1"); !strings.Contains(got, "site on web1.") {
			t.Errorf("expected a refusal after a run in staging, got %q", got)
		}
	})
}
