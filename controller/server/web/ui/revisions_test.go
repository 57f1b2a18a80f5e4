package ui_test

import (
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
)

func TestRejectedRevisionIsNotOfferedWithoutAWarning(t *testing.T) {
	s := newSite(t, projectWith(t, "jobs: {site: {playbook: site.yml}}"))
	s.add(sample.Run{Begun: time.Now().Add(-time.Minute), Job: "infra/site", Request: 1, Check: true, Hosts: []string{"web1"}, Tasks: []sample.Task{{
		Name: "Configure",
		On:   func(string) sample.Outcome { return sample.Outcome{Is: record.Changed} },
	}}})
	content, _, err := s.services.Projects.Content(s.services.Projects.Get("infra"))
	if err != nil {
		t.Fatal(err)
	}
	save := func(events ...revision.Event) {
		t.Helper()
		err := s.services.DB.Update(t.Context(), func(tx *store.Tx) error {
			return tx.SaveRevisionJournal(t.Context(), "infra", "site", revision.Journal{Final: 100, Events: events})
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	const button, link = "/jobs/infra/site/remediate?", `rejected by <a href="/requests/7">`
	rejected := revision.Event{Request: 7, Revision: "0123456789ab", Content: content, Verdict: revision.Rejected, Gate: true}
	save(rejected)
	for _, path := range []string{"/", "/hosts/web1"} {
		if strings.Contains(s.expect(path, link), `class="button" href="`+button) {
			t.Errorf("%s: expected no button that applies the rejected revision", path)
		}
	}
	s.expect(button+"limit=web1", "rejected by request 7", ">Preview<")
	s.expectNone(button+"limit=web1", "Run on 1 host")
	save(rejected, revision.Event{Request: 8, Revision: "ba9876543210", Content: content, Verdict: revision.Released})
	s.expect("/", button)
	s.expect("/hosts/web1", button)
}
