package requests_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestRequestHasTheCommitThatWasJustPushed(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		r.Release("1")
		pushed := r.Git.Commit("jobs: {added: {playbook: site.yml}}\n")

		q, err := r.Requests.Submit(r.Ana, "infra", "added", model.Options{}, "")
		must(t, err)
		if q.Content.Commit != pushed {
			t.Errorf("expected the commit %s, got %s", pushed, q.Content.Commit)
		}
	})
}

func TestScheduledCheckHasTheCommitThatWasJustPushed(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		r.Release("1")
		pushed := r.Git.Commit(worktest.SiteJob(""))

		worktest.SubmitScheduled(t, r.Server, model.ScheduledRun{Check: true})
		r.Settle()
		if got := r.Running().Content.Commit; got != pushed {
			t.Errorf("expected the commit %s, got %s", pushed, got)
		}
	})
}

func TestBoundAndForbiddenRequestsFetchNothing(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		r.Release("1")
		known := r.Release("2")
		run := r.RunJob()
		worktest.Ask(r.Ana, t, r.Server, model.Options{Check: true})
		check := r.Record(r.Running(), worktest.BothHosts, nil)
		r.Git.Commit(worktest.SiteJob(""))

		viewer := auth.With(t.Context(), &model.User{Name: "cem", Role: model.Viewer})
		if _, err := r.Requests.Submit(viewer, "infra", "site", model.Options{}, ""); !errors.As(err, new(model.ForbiddenError)) {
			t.Errorf("expected a viewer to be refused, got %v", err)
		}
		worktest.Ask(r.Ana, t, r.Server, model.Options{Binding: model.Binding{Check: check}})
		worktest.Ask(r.Ana, t, r.Server, worktest.UndoOf(run))
		if got := r.Projects.Commit("infra"); got != known {
			t.Errorf("expected the project to stay at %s, got %s", known, got)
		}
	})
}

func TestRequestWarnsIfTheRepositoryCannotBeFetched(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		good := r.Release("1")
		must(t, os.RemoveAll(filepath.Join(r.Git.Dir, ".git")))

		warnings, err := r.Requests.Rollbacks().Warnings(r.Ana, worktest.Ask(r.Ana, t, r.Server, model.Options{}))
		if want := "uses its last valid commit, " + model.ShortCommit(good); len(warnings) != 1 || !strings.Contains(warnings[0], want) {
			t.Errorf("expected a warning with %q, got %q and %v", want, warnings, err)
		}
	})
}
