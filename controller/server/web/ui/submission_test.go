package ui_test

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"testing"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/web/ui"
	"volant/internal/testkit/storetest"
)

// submitAs posts a form as the script of a page does.
func submitAs(ctx context.Context, pages http.Handler, user, path, form string) *httptest.ResponseRecorder {
	ctx = auth.With(ctx, &model.User{Name: user, Role: model.Administrator})
	w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodPost, path, strings.NewReader(form))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("Volant-Form", "script")
	pages.ServeHTTP(w, r)
	return w
}

// keyOn returns the field with the submission key of a page.
func (s *site) keyOn(path string) string {
	s.t.Helper()
	key := regexp.MustCompile(`name="submission" value="(\w+)"`).FindStringSubmatch(s.get(path, http.StatusOK))
	if key == nil {
		s.t.Fatalf("expected a submission key on %s", path)
	}
	return "submission=" + key[1]
}

func TestFormActsOnceOnTwoServers(t *testing.T) {
	t.Parallel()
	const job = "/jobs/infra/site"
	s, second := newSite(t, projectWith(t, "jobs: {site: {playbook: site.yml}}")), http.NewServeMux()
	log := slog.New(slog.DiscardHandler)
	access, err := auth.New(s.services.DB, log, auth.Options{})
	if err != nil {
		t.Fatal(err)
	}
	s.services.Access = access
	pages, err := ui.New(ui.Options{History: s.history, Services: s.services, Log: log})
	if err != nil {
		t.Fatal(err)
	}
	pages.Register(second)
	form := s.keyOn(job) + "&what=run"
	expectRequests := func(want int, after string) {
		t.Helper()
		if got := storetest.Value[int](t, s.services.DB, "SELECT count(*) FROM requests"); got != want {
			t.Fatalf("expected %d requests after %s, got %d", want, after, got)
		}
	}

	var clicks sync.WaitGroup
	for _, server := range []http.Handler{s.pages, second, s.pages, second} {
		clicks.Go(func() {
			if w := submitAs(t.Context(), server, "ana", job, form); w.Code != http.StatusNoContent || w.Header().Get("Location") != "/requests/1" {
				t.Errorf("expected the first request, got %d %v: %s", w.Code, w.Header(), w.Body)
			}
		})
	}
	clicks.Wait()
	expectRequests(1, "four clicks")

	dropped, drop := context.WithCancel(t.Context())
	drop()
	form = s.keyOn(job) + "&what=run&reason=again"
	submitAs(dropped, s.pages, "ana", job, form)
	expectRequests(2, "a request that the browser dropped")
	submitAs(t.Context(), second, "ana", job, form)
	expectRequests(2, "its repetition")
	submitAs(t.Context(), second, "ana", job, form+"&limit=web1")
	expectRequests(3, "other values")
	submitAs(t.Context(), second, "ben", job, form)
	expectRequests(4, "the same form of another user")
}

func TestOnlyAnUrgentFormActsWithoutItsStoredSubmission(t *testing.T) {
	t.Parallel()
	const job = "/jobs/infra/cancel"
	s := newSite(t, projectWith(t, "jobs: {cancel: {playbook: site.yml}}"))
	access, err := auth.New(s.services.DB, slog.New(slog.DiscardHandler), auth.Options{})
	if err != nil {
		t.Fatal(err)
	}
	s.services.Access = access
	submitAs(t.Context(), s.pages, "ana", job, s.keyOn(job)+"&what=run")
	storetest.Exec(t, s.services.DB, "ALTER TABLE submissions RENAME TO gone")

	w := submitAs(t.Context(), s.pages, "ana", job, s.keyOn(job)+"&what=run&reason=again")
	if n := storetest.Value[int](t, s.services.DB, "SELECT count(*) FROM requests"); n != 1 || w.Code != http.StatusInternalServerError {
		t.Errorf("expected an error and no second request, got %d and %d requests", w.Code, n)
	}
	if w := submitAs(t.Context(), s.pages, "ana", "/requests/1/cancel", s.keyOn(job)); w.Code != http.StatusNoContent {
		t.Errorf("expected Cancel to work, got %d: %s", w.Code, w.Body)
	}
}

func TestRefusedFormNamesItsFieldAndCanBeRepeated(t *testing.T) {
	t.Parallel()
	s := newSite(t, projectWith(t, "jobs: {site: {playbook: site.yml}}"))
	form := s.keyOn("/jobs") + "&hold=yes&reason=+"
	for range 2 {
		w := submitAs(t.Context(), s.pages, "ana", "/pause", form)
		if w.Code != http.StatusUnprocessableEntity || w.Header().Get("Volant-Field") != "reason" || !strings.Contains(w.Body.String(), `"Enter a reason`) {
			t.Errorf("expected an error at the field reason, got %d %v: %s", w.Code, w.Header(), w.Body)
		}
	}
	if n := storetest.Value[int](t, s.services.DB, "SELECT count(*) FROM submissions"); n != 0 {
		t.Errorf("expected no stored answer, got %d", n)
	}
}
