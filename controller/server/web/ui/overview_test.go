package ui_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
)

const healthy = "Nothing needs attention."

// newHealthySite has the job site in sync on web1 and web2, and the job other without a run.
func newHealthySite(t *testing.T) *site {
	t.Helper()
	s := newSite(t, projectWith(t, "jobs: {site: {playbook: site.yml, description: Configure the shop}, other: {playbook: site.yml}}"))
	s.add(sample.Run{
		Begun: time.Now().Add(-time.Hour), Job: "infra/site", Hosts: []string{"web1", "web2"}, Groups: map[string][]string{"canary": {"web1"}},
		Tasks: []sample.Task{{Name: "Configure", On: func(string) sample.Outcome { return sample.Outcome{Is: record.Changed} }}},
	})
	return s
}

func TestFleetInSyncIsNotHealthyWithOtherProblems(t *testing.T) {
	ctx := t.Context()
	for want, cause := range map[string]func(*site) error{
		"ana paused all runs": func(s *site) error {
			return s.services.DB.Update(ctx, func(tx *store.Tx) error { return tx.SetPause(ctx, &model.Pause{Who: "ana", Since: time.Now()}) })
		},
		"infra/site rollout 1": func(s *site) error {
			return sample.AddPipeline(ctx, s.services.DB, sample.Rollout("infra", "site", 2, 1, 1), model.RunSpec{})
		},
		"The last run of infra/site": func(s *site) error {
			run, err := sample.Begin(string(s.history.Records()), sample.Run{Job: "infra/site"})
			if err != nil {
				return err
			}
			return errors.Join(run.Fail(4, errors.New("syntax error")), s.history.Add(ctx, run.ID()))
		},
		"infra/site did not start": func(s *site) error {
			q := &model.Request{RunSpec: model.RunSpec{Project: "infra", Job: "site"}, State: model.RequestFailed, Requested: time.Now()}
			return s.services.DB.Update(ctx, func(tx *store.Tx) error { return tx.AddRequest(ctx, q) })
		},
	} {
		s := newHealthySite(t)
		s.expect("/", healthy, `class="state applied">Changed`)
		if err := cause(s); err != nil {
			t.Fatal(err)
		}
		s.expect("/", want, `class="badge">1<`)
		s.expectNone("/", healthy)
	}
}

func TestReleasesCountsAndSearchShowOnlyVisibleJobs(t *testing.T) {
	s := newHealthySite(t)
	s.addPipeline(sample.Rollout("infra", "site", 2, 1, 1))
	err := s.services.DB.Update(t.Context(), func(tx *store.Tx) error {
		return tx.SaveRevisionJournal(t.Context(), "infra", "site", revision.Journal{Final: 100, Events: []revision.Event{
			{Request: 7, Revision: "aaaaaaaaaaaa", Verdict: revision.Released, Applied: []string{"web1", "web2"}},
			{Request: 8, Revision: "bbbbbbbbbbbb", Verdict: revision.Rejected, Applied: []string{"web1"}},
		}})
	})
	if err != nil {
		t.Fatal(err)
	}
	s.expect("/", `aria-label="1 Rejected, 1 Released"`)
	s.expect("/?group=canary", `aria-label="1 Rejected"`)

	for job, visible := range map[string]bool{"site": true, "other": false} {
		may := &model.Permissions{Projects: map[string]model.ProjectRights{"infra": {Jobs: map[string]model.Rights{job: model.RightView}}}}
		ctx := model.WithPermissions(auth.With(t.Context(), &model.User{Name: "vera", Role: model.Viewer}), may)
		for text, path := range map[string]string{"bbbbbbbb": "/", `class="badge"`: "/", "/jobs/infra/site": "/search?q=SHOP"} {
			w := httptest.NewRecorder()
			s.pages.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil))
			if strings.Contains(w.Body.String(), text) != visible {
				t.Errorf("viewer of %s: expected %s to have %q: %v", job, path, text, visible)
			}
		}
	}
}

func TestHostShowsItsOwnDiff(t *testing.T) {
	s := newHealthySite(t)
	s.add(sample.Run{Job: "infra/site", Check: true, Hosts: []string{"web1", "web2"}, Tasks: []sample.Task{{Name: "Configure", On: func(host string) sample.Outcome {
		return sample.Outcome{Is: record.Changed, File: "/etc/motd", Before: "edited\n", After: "name " + host + "\n"}
	}}}})
	for _, path := range []string{"/hosts/web2", "/jobs/infra/site/remediate?limit=web2", "/jobs/infra/site?limit=web2"} {
		s.expect(path, "name web2")
		s.expectNone(path, "name web1")
	}
	s.expect("/", "Other hosts have different ones.", `class="state planned">Would change`)
	s.expectNone("/", "with the same diff")
}
