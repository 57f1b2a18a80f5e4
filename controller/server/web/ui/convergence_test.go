package ui_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/testwait"
)

const convergingJob = "jobs:\n  site: {playbook: site.yml, converge: {skip_tags: [migrate], max_failures: 2}}\n  plain: {playbook: site.yml}\n"

// converge stores states of the job infra/site.
func (s *site) converge(rows ...model.Convergence) {
	s.t.Helper()
	err := s.services.DB.Update(s.t.Context(), func(tx *store.Tx) error {
		for _, c := range rows {
			c.Project, c.Job = "infra", "site"
			if err := tx.SaveConvergence(s.t.Context(), c); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		s.t.Fatal(err)
	}
	s.history.Changes.Add()
}

func (s *site) expectNone(path string, texts ...string) {
	s.t.Helper()
	page := s.get(path, http.StatusOK)
	for _, text := range texts {
		if strings.Contains(page, text) {
			s.t.Errorf("%s: expected no %q:\n%s", path, text, page)
		}
	}
}

func TestPagesWithoutConvergingJobsDoNotMentionIt(t *testing.T) {
	t.Parallel()
	s := newSite(t, projectWith(t, "jobs: {plain: {playbook: site.yml}}"))
	s.add(sample.Run{Job: "infra/plain", Request: 1, Hosts: []string{"web1"}, Tasks: []sample.Task{{Name: "Configure"}}})
	for _, path := range []string{"/", "/hosts/web1", "/jobs/infra/plain"} {
		s.expectNone(path, "onverge", "Arrivals", `id="lacking"`)
	}
	s.expect("/", "All hosts are in sync.")
}

func TestPagesShowConvergence(t *testing.T) {
	t.Parallel()
	const hostile, reason = "<script>\"x\u202e", "It is <b>broken\x1b[31m."
	s, now := newSite(t, projectWith(t, convergingJob)), time.Now()
	run := s.add(sample.Run{Begun: now.Add(-time.Hour), Job: "infra/site", Request: 1, Hosts: []string{"web1", "laptop", "gone", "old"}, Tasks: []sample.Task{{Name: "Configure"}}})
	s.converge(
		model.Convergence{State: model.ConvergenceStopped, Why: "Too <many>.", Finished: now},
		model.Convergence{Host: "web1", State: model.ConvergenceDone, Arrived: now.Add(-23 * time.Hour)},
		model.Convergence{Host: "laptop", State: model.ConvergencePending, Why: "The host is offline.", Arrived: now.Add(-25 * time.Hour), Run: "earlier"},
		model.Convergence{Host: "gone", State: model.ConvergenceDeparted, Finished: now},
		model.Convergence{Host: "old", State: model.ConvergenceDeparted, Finished: now.Add(-25 * time.Hour)},
		model.Convergence{Host: "fresh", State: model.ConvergenceRunning, New: true, Arrived: now, Request: 7},
		model.Convergence{Host: hostile, State: model.ConvergenceFailed, Why: reason, Finished: now, Run: run},
	)
	for _, path := range []string{"/", "/jobs/infra/site"} {
		page := s.expect(path, "Convergence has stopped</h2>", "Not converged</h2>", "Too &lt;many&gt;.", "The host is offline.", `href="/requests/7"`, `href="/runs/`+run+`">View run`,
			"It is &lt;b&gt;broken", "no further attempt", `<bdi>fresh</bdi></a>, <a href="/hosts/web1"><bdi>web1</bdi></a><br>`, "<bdi>gone</bdi></a><br>")
		if strings.Index(page, "broken") > strings.Index(page, "offline") {
			t.Errorf("%s: expected failed hosts before pending ones", path)
		}
		s.expectNone(path, "<script>\"", "\u202e", "\x1b", "<bdi>old", "/runs/earlier", "All hosts are in sync")
	}
	s.expect("/jobs/infra/site", "It is on 1 of 4 hosts.", "hosts that arrive or return later", "after failures on more than 2 hosts", "migrate")
	s.expectNone("/jobs/infra/plain", "onverge")
	s.expectNone("/hosts/laptop", ">In sync</span>\n</div>")
	s.expect("/hosts/laptop", "Pending changes", "The host is offline.")
	s.expect("/hosts/fresh", ">New<", "Converging", "No playbook has run")
	s.expect("/hosts/"+url.PathEscape(hostile), "It is &lt;b&gt;broken")
	s.expect("/hosts?text=FRE&state=new", `href="/hosts/fresh"`)
	s.expect("/search?q=fres", `href="/hosts/fresh"`)
	s.get("/hosts/%00", http.StatusNotFound)

	viewer := func(job string) string {
		may := &model.Permissions{Projects: map[string]model.ProjectRights{"infra": {Jobs: map[string]model.Rights{job: model.RightView}}}}
		w := httptest.NewRecorder()
		ctx := auth.With(t.Context(), &model.User{Name: "vera", Role: model.Viewer})
		s.pages.ServeHTTP(w, httptest.NewRequestWithContext(model.WithPermissions(ctx, may), http.MethodGet, "/", nil))
		return w.Body.String()
	}
	if page := viewer("site"); !strings.Contains(page, "Convergence has stopped") || strings.Contains(page, "convergence/resume") {
		t.Errorf("expected the stop without a form for a viewer:\n%s", page)
	}
	if page := viewer("plain"); strings.Contains(page, "onverge") || strings.Contains(page, "fresh") {
		t.Errorf("expected nothing of the job for a viewer of another one:\n%s", page)
	}

	for _, want := range []int{http.StatusSeeOther, http.StatusUnprocessableEntity} {
		w := httptest.NewRecorder()
		s.ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/jobs/infra/site/convergence/resume", nil))
		if w.Code != want {
			t.Errorf("resuming: expected status %d, got %d: %s", want, w.Code, w.Body)
		}
	}
	testwait.Until(t, "Fleet without the stop", func() bool { return !strings.Contains(s.expect("/"), "convergence/resume") })
}

func TestConvergenceOfManyHostsIsBounded(t *testing.T) {
	t.Parallel()
	s := newSite(t, projectWith(t, convergingJob))
	var rows []model.Convergence
	for i, host := range sample.Names("web", 10000) {
		c := model.Convergence{Host: host, State: model.ConvergencePending, New: true, Arrived: time.Now(), Why: "The host is offline."}
		if i%2 == 0 {
			c.State, c.Why = model.ConvergenceFailed, fmt.Sprint(i, strings.Repeat(" long", 100))
		}
		rows = append(rows, c)
	}
	s.converge(rows...)
	for _, path := range []string{"/", "/jobs/infra/site"} {
		started := time.Now()
		page := s.expect(path, "and 9,992 more", "and 4,981 more lines")
		t.Logf("%s has %d bytes and took %v", path, len(page), time.Since(started))
		if len(page) > 50_000 {
			t.Errorf("%s: expected at most 50 kB, got %d bytes", path, len(page))
		}
	}
}
