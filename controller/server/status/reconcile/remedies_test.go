package reconcile_test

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
	"volant/internal/testkit/worktest"
)

func remediate(e *worktest.Server, ctx context.Context, shown string, hosts ...string) (*model.Request, error) {
	return e.Reconciler.Remediate(ctx, "infra", "site", model.Options{Hosts: hosts, Binding: model.Binding{Shown: shown}}, "")
}

// remedyPreview returns the preview of the only remedy of web1.
func remedyPreview(r *worktest.Releases) *requests.Preview {
	r.T.Helper()
	remedies, err := r.Reconciler.Remedies(r.Ana, "infra", "site", []string{"web1"}, nil)
	if err != nil || len(remedies) != 1 || remedies[0].Refusal != "" {
		r.T.Fatalf("expected one remedy without a refusal, got %+v and %v", remedies, err)
	}
	p, err := r.Reconciler.PreviewOf(r.Ana, remedies[0])
	must(r.T, err)
	return p
}

func TestRemediateAppliesTheRevisionOfTheHost(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, applied := worktest.NewVersioned(t, "tags: old")
		two := map[string]string{"version": "2"}
		r.RunWith(t, model.Options{Answers: two}, "cc")
		r.RunWith(t, model.Options{Answers: two, Check: true}, "..")
		r.Push(worktest.Versioned + "tags: new")
		r.RunWith(t, worktest.CheckOnly, "cP")
		if p := remedyPreview(r); p.Prediction != nil || p.Spec.Content.Commit != applied {
			t.Fatalf("expected the applied commit, and no prediction from before the drift, got %+v", p)
		}

		check, err := r.Reconciler.Remediate(r.Ana, "infra", "site", model.Options{Hosts: []string{"web1"}, Check: true}, "")
		must(t, err)
		r.EndWith(t, check, "c.", "1")
		p := remedyPreview(r)
		if p.Prediction == nil || len(p.Prediction.Findings) != 1 {
			t.Fatalf("expected the one change that the preview has found, got %+v", p)
		}

		q, err := remediate(r.Server, r.Ana, p.Shown, "web1")
		must(t, err)
		dir, args := worktest.CommandOf(t, r.Server, q.ID)
		if !strings.HasSuffix(dir, applied) || !strings.Contains(args, "--limit web1 --tags old") || q.Options.Answers["version"] != "2" || !q.Requester.Is("ana") {
			t.Errorf("expected ana to repeat the first run on web1, got %q in %s with %+v", args, dir, q.RunSpec)
		}
		worktest.Step(t, r.Server)
		r.Expect(t, q.ID, model.RequestRunning, "")
	})
}

func TestRemediateTakesOneRevisionAtATime(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, first := worktest.NewVersioned(t, "")
		r.RunWith(t, model.Options{Hosts: []string{"web1"}}, "cc")
		r.RunWith(t, model.Options{Hosts: []string{"web2"}, Answers: map[string]string{"version": "1"}}, "cc")
		r.RunWith(t, worktest.CheckOnly, "C.")
		q, err := remediate(r.Server, r.Ana, "", "web1", "web2") // two runs have applied one revision
		must(t, err)
		must(t, r.Queue.Cancel(r.Ana, q.ID))

		second := r.Push(worktest.Versioned + "forks: 2")
		r.RunWith(t, model.Options{Hosts: []string{"web2"}}, "cc")
		r.RunWith(t, worktest.CheckOnly, "C.")
		_, err = remediate(r.Server, r.Ana, "", "web1", "web2")
		worktest.ExpectRefusal(t, err, "need 2 different runs")
		for host, commit := range map[string]string{"web1": first, "web2": second} {
			if q, err := remediate(r.Server, r.Ana, "", host); err != nil || q.Content.Commit != commit {
				t.Errorf("%s: expected the commit %s, got %+v and %v", host, commit, q, err)
			}
		}
	})
}

func TestRemediateHasTheRightsAndRulesOfNow(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, _ := worktest.NewVersioned(t, "")
		r.RunWith(t, model.Options{}, "cc")
		r.Push(worktest.Versioned + `approve: leads, windows: ["sat 03:00-05:00 UTC"]`)
		r.RunWith(t, worktest.CheckOnly, "c.")

		viewer := auth.With(t.Context(), &model.User{Name: "vera", Role: model.Viewer})
		if _, err := remediate(r.Server, viewer, "", "web1"); !errors.As(err, new(model.ForbiddenError)) {
			t.Errorf("expected a viewer to be refused, got %v", err)
		}
		_, err := remediate(r.Server, r.Ana, "", "web1")
		worktest.ExpectRefusal(t, err, "outside its maintenance windows")
		*r.Clock = r.Clock.Add(time.Hour)
		q, err := remediate(r.Server, r.Ana, "", "web1")
		must(t, err)
		r.Expect(t, q.ID, model.RequestAwaitingApproval, "")
	})
}

func TestRemediateDoesNotTakeBackALaterRun(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, _ := worktest.NewVersioned(t, "")
		r.RunWith(t, model.Options{}, "cc")
		r.RunWith(t, worktest.CheckOnly, "c.")
		shown := remedyPreview(r).Shown
		queued, err := remediate(r.Server, r.Ana, shown, "web1")
		must(t, err)

		r.Push(worktest.Versioned + "forks: 2")
		r.RunWith(t, model.Options{}, "cc")
		worktest.Step(t, r.Server)
		r.Expect(t, queued.ID, model.RequestCanceled, "another revision")

		_, err = remediate(r.Server, r.Ana, shown, "web1")
		worktest.ExpectRefusal(t, err, "no longer has findings on web1")
		r.RunWith(t, worktest.CheckOnly, "c.")
		if _, err := remediate(r.Server, r.Ana, shown, "web1"); !errors.As(err, new(*model.PreviewError)) {
			t.Errorf("expected the earlier page to be refused, got %v", err)
		}
	})
}

func TestRemediateOnlyPreviewsIfTheRevisionIsGone(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		e.RunWith(t, model.Options{}, "cc")
		e.RunWith(t, worktest.CheckOnly, "c.")
		e.Edit(t, "site.yml", "- hosts: web\n")

		_, err := remediate(e, ana, "", "web1")
		worktest.ExpectRefusal(t, err, "directory has changed")
		if q, err := e.Reconciler.Remediate(ana, "infra", "site", model.Options{Hosts: []string{"web1"}, Check: true}, ""); err != nil || q.Options.Repeats() {
			t.Errorf("expected a check of the present revision, got %+v and %v", q, err)
		}
	})
}

func TestRemediateQueuesNoFailedRevisionBehindARollout(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, id := worktest.FailedGate(t)
		carla := worktest.As(t, "carla")
		_, err := remediate(r.Server, carla, "", "web1")
		worktest.ExpectRefusal(t, err, "was rejected")
		must(t, r.Rollouts.Act(carla, id, model.PipelineCancel, ""))
		_, err = remediate(r.Server, carla, "", "web1")
		worktest.ExpectRefusal(t, err, "was rejected")
	})
}

func TestApplyFromAFindingWaitsForNoRollout(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, "rollout: {waves: [1, 100%], "+worktest.Gated+"}")
		r.Plan(nil)
		r.EndWith(t, worktest.Ask(ana, t, r.Server, worktest.CheckOnly), "C.", "1")
		_, err := remediate(r.Server, ana, "", "web2")
		worktest.ExpectRefusal(t, err, fmt.Sprintf("Pipeline %d of the job has not ended", id))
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
				r, _ := worktest.NewVersioned(t, "")
				if c.applied != nil {
					r.RunWith(t, *c.applied, "cc")
				}
				commit := r.Push("prompts: {version: {default: '3'}}")
				r.RunWith(t, model.Options{Answers: map[string]string{"version": "666"}, Check: true}, "PP")

				q, err := remediate(r.Server, r.Ana, "", "web1")
				must(t, err)
				if got := string(q.Definition.Prompts["version"].Value); got != c.want || q.Content.Commit != commit {
					t.Errorf("expected the version %s at %s, got %s at %s", c.want, commit, got, q.Content.Commit)
				}
			})
		})
	}
}
