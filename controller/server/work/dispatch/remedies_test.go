package dispatch

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/work/requests"
	"volant/internal/testkit/storetest"
)

const versioned = "prompts: {version: {default: '1'}}, "

// newVersioned returns a job in git with a static inventory, and its first commit.
func newVersioned(t *testing.T, keys string) (*releases, string) {
	t.Helper()
	r := newReleases(t)
	return r, r.push(versioned+keys, "play.yml", "- hosts: all", "inventory/hosts", "web1\nweb2\n")
}

func (e *Services) remediate(ctx context.Context, shown string, hosts ...string) (*model.Request, error) {
	return e.Reconciler.Remediate(ctx, "infra", "site", model.Options{Hosts: hosts, Binding: model.Binding{Shown: shown}}, "")
}

// remedyPreview returns the preview of the only remedy of web1.
func (r *releases) remedyPreview() *requests.Preview {
	r.t.Helper()
	remedies, err := r.Reconciler.Remedies(r.ana, "infra", "site", []string{"web1"}, nil)
	if err != nil || len(remedies) != 1 || remedies[0].Refusal != "" {
		r.t.Fatalf("expected one remedy without a refusal, got %+v and %v", remedies, err)
	}
	p, err := r.Reconciler.PreviewOf(r.ana, remedies[0])
	must(r.t, err)
	return p
}

func expectRefusal(t *testing.T, err error, text string) {
	t.Helper()
	if !strings.Contains(model.Refusal(err), text) {
		t.Errorf("expected the refusal %q, got %v", text, err)
	}
}

func TestRemediateAppliesTheRevisionOfTheHost(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, applied := newVersioned(t, "tags: old")
		two := map[string]string{"version": "2"}
		r.runs(t, model.Options{Answers: two}, "cc")
		r.runs(t, model.Options{Answers: two, Check: true}, "..")
		r.push(versioned + "tags: new")
		r.runs(t, checkOnly, "cP")
		if p := r.remedyPreview(); p.Prediction != nil || p.Spec.Content.Commit != applied {
			t.Fatalf("expected the applied commit, and no prediction from before the drift, got %+v", p)
		}

		check, err := r.Reconciler.Remediate(r.ana, "infra", "site", model.Options{Hosts: []string{"web1"}, Check: true}, "")
		must(t, err)
		r.Services.ends(t, check, "c.", "1")
		p := r.remedyPreview()
		if p.Prediction == nil || len(p.Prediction.Findings) != 1 {
			t.Fatalf("expected the one change that the preview has found, got %+v", p)
		}

		q, err := r.remediate(r.ana, p.Shown, "web1")
		must(t, err)
		dir, args := commandOf(t, r.Services, q.ID)
		if !strings.HasSuffix(dir, applied) || !strings.Contains(args, "--limit web1 --tags old") || q.Options.Answers["version"] != "2" || !q.Requester.Is("ana") {
			t.Errorf("expected ana to repeat the first run on web1, got %q in %s with %+v", args, dir, q.RunSpec)
		}
		steps(t, r.Services)
		r.expect(t, q.ID, model.RequestRunning, "")
	})
}

func TestRemediateTakesOneRevisionAtATime(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, first := newVersioned(t, "")
		r.runs(t, model.Options{Hosts: []string{"web1"}}, "cc")
		r.runs(t, model.Options{Hosts: []string{"web2"}, Answers: map[string]string{"version": "1"}}, "cc")
		r.runs(t, checkOnly, "C.")
		q, err := r.remediate(r.ana, "", "web1", "web2") // two runs have applied one revision
		must(t, err)
		must(t, r.Queue.Cancel(r.ana, q.ID))

		second := r.push(versioned + "forks: 2")
		r.runs(t, model.Options{Hosts: []string{"web2"}}, "cc")
		r.runs(t, checkOnly, "C.")
		_, err = r.remediate(r.ana, "", "web1", "web2")
		expectRefusal(t, err, "need 2 different runs")
		for host, commit := range map[string]string{"web1": first, "web2": second} {
			if q, err := r.remediate(r.ana, "", host); err != nil || q.Content.Commit != commit {
				t.Errorf("%s: expected the commit %s, got %+v and %v", host, commit, q, err)
			}
		}
	})
}

func TestRemediateHasTheRightsAndRulesOfNow(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, _ := newVersioned(t, "")
		r.runs(t, model.Options{}, "cc")
		r.push(versioned + `approve: leads, windows: ["sat 03:00-05:00 UTC"]`)
		r.runs(t, checkOnly, "c.")

		viewer := auth.With(t.Context(), &model.User{Name: "vera", Role: model.Viewer})
		if _, err := r.remediate(viewer, "", "web1"); !errors.As(err, new(model.ForbiddenError)) {
			t.Errorf("expected a viewer to be refused, got %v", err)
		}
		_, err := r.remediate(r.ana, "", "web1")
		expectRefusal(t, err, "outside its maintenance windows")
		*r.now = r.now.Add(time.Hour)
		q, err := r.remediate(r.ana, "", "web1")
		must(t, err)
		r.expect(t, q.ID, model.RequestAwaitingApproval, "")
	})
}

func TestRemediateDoesNotTakeBackALaterRun(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, _ := newVersioned(t, "")
		r.runs(t, model.Options{}, "cc")
		r.runs(t, checkOnly, "c.")
		shown := r.remedyPreview().Shown
		queued, err := r.remediate(r.ana, shown, "web1")
		must(t, err)

		r.push(versioned + "forks: 2")
		r.runs(t, model.Options{}, "cc")
		steps(t, r.Services)
		r.expect(t, queued.ID, model.RequestCanceled, "another revision")

		_, err = r.remediate(r.ana, shown, "web1")
		expectRefusal(t, err, "no longer has findings on web1")
		r.runs(t, checkOnly, "c.")
		if _, err := r.remediate(r.ana, shown, "web1"); !errors.As(err, new(*model.PreviewError)) {
			t.Errorf("expected the earlier page to be refused, got %v", err)
		}
	})
}

func TestRemediateOnlyPreviewsIfTheRevisionIsGone(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		e.runs(t, model.Options{}, "cc")
		e.runs(t, checkOnly, "c.")
		e.edit(t, "site.yml", "- hosts: web\n")

		_, err := e.remediate(ana, "", "web1")
		expectRefusal(t, err, "directory has changed")
		if q, err := e.Reconciler.Remediate(ana, "infra", "site", model.Options{Hosts: []string{"web1"}, Check: true}, ""); err != nil || q.Options.Repeats() {
			t.Errorf("expected a check of the present revision, got %+v and %v", q, err)
		}
	})
}

func TestRemediateQueuesNoFailedRevisionBehindARollout(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, id := failedGate(t)
		carla := as(t, "carla")
		_, err := r.remediate(carla, "", "web1")
		expectRefusal(t, err, "was rejected")
		must(t, r.Rollouts.Act(carla, id, model.PipelineCancel, ""))
		_, err = r.remediate(carla, "", "web1")
		expectRefusal(t, err, "was rejected")
	})
}

func TestApplyFromAFindingWaitsForNoRollout(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := rollingOut(t, "rollout: {waves: [1, 100%], "+gated+"}")
		r.plan(nil)
		r.Services.ends(t, ask(ana, t, r.Services, checkOnly), "C.", "1")
		_, err := r.remediate(ana, "", "web2")
		expectRefusal(t, err, fmt.Sprintf("Pipeline %d of the job has not ended", id))
	})
}

func TestApplyTakesTheValuesOfTheLastRealRun(t *testing.T) {
	for name, c := range map[string]struct {
		applied *model.Options
		want    string
	}{
		"an answer":      {&model.Options{Answers: map[string]string{"version": "2"}}, `"2"`},
		"an old default": {&model.Options{}, `"3"`},
		"no run":         {nil, `"3"`},
	} {
		t.Run(name, func(t *testing.T) {
			storetest.Simulate(t, func(t *testing.T) {
				r, _ := newVersioned(t, "")
				if c.applied != nil {
					r.runs(t, *c.applied, "cc")
				}
				commit := r.push("prompts: {version: {default: '3'}}")
				r.runs(t, model.Options{Answers: map[string]string{"version": "666"}, Check: true}, "PP")

				q, err := r.remediate(r.ana, "", "web1")
				must(t, err)
				if got := string(q.Definition.Prompts["version"].Value); got != c.want || q.Content.Commit != commit {
					t.Errorf("expected the version %s at %s, got %s at %s", c.want, commit, got, q.Content.Commit)
				}
			})
		})
	}
}
