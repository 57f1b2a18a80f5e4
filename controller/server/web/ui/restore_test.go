package ui_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
)

func TestPagesAskToConfirmReleasesAfterARestore(t *testing.T) {
	t.Parallel()
	s := newSite(t, projectWith(t, "jobs: {site: {playbook: site.yml}}"))
	s.add(sample.Run{Job: "infra/site", Hosts: []string{"web1"}, Tasks: []sample.Task{{Name: "Configure"}}})
	const journal = `{"final": 2, "events": [{"request": 1, "revision": "0123456789ab", "verdict": "released"}]}`
	storetest.Exec(t, s.services.DB, "INSERT INTO revisions (project, job, journal) VALUES ('infra', 'site', $1)", journal)
	if err := s.services.DB.Update(t.Context(), func(tx *store.Tx) error { return tx.NoteRestore(t.Context(), time.Now()) }); err != nil {
		t.Fatal(err)
	}

	const action = "/jobs/infra/site/release/confirm"
	for _, path := range []string{"/", "/jobs/infra/site"} {
		s.expect(path, "The database was restored", "Released revision: <code>0123456789ab</code>", action)
	}

	w := httptest.NewRecorder()
	s.ServeHTTP(w, httptest.NewRequest(http.MethodPost, action, nil))
	if w.Code != http.StatusSeeOther {
		t.Fatalf("expected the confirmation to redirect, got %d: %s", w.Code, w.Body)
	}
	testwait.Until(t, "Fleet without the notice", func() bool { return !strings.Contains(s.expect("/"), "was restored") })
}
