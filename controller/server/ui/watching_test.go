package ui_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/sample"
	"volant/controller/server/store"
)

func TestPagesSayWhatIsNotWatched(t *testing.T) {
	s := newSite(t, projectWith(t, "jobs:\n  site: {playbook: site.yml, watch: true}\n  root: {playbook: site.yml, watch: {root: true}}\n  plain: {playbook: site.yml}\n"))
	for _, job := range []string{"site", "root", "plain"} {
		s.add(sample.Run{Job: "infra/" + job, Request: 1, Hosts: []string{"web1"}, Tasks: []sample.Task{{Name: "Configure"}}})
	}
	statuses := []model.WatchStatus{{Host: "web1", Watched: 7, NotWatched: 3, Unwatched: []model.Unwatched{{Kind: "file", Name: "/root/<b>", Reason: "permission denied"}}}}
	for _, host := range sample.Names("db", 25) {
		statuses = append(statuses, model.WatchStatus{Host: host, Problem: "<i>no route"})
	}
	if err := s.executor.DB.Update(t.Context(), func(tx *store.Tx) (err error) {
		for i := 0; i < len(statuses) && err == nil; i++ {
			statuses[i].Project, statuses[i].Job = "infra", "site"
			err = tx.PutWatchStatus(t.Context(), &statuses[i])
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	s.expect("/hosts/web1", "7 resources watched", "3 resources not watched", "/root/&lt;b&gt;", "and 2 more", "<code>watch: {root: true}</code>",
		"The agent has not reported yet.", "is not set: infra/plain")
	page := s.expect("/jobs/infra/site", "1 host watched", "1 of them partly", "25 with a problem", "5 more hosts")
	if n := strings.Count(page, "&lt;i&gt;no route"); n != 20 {
		t.Errorf("expected 20 hosts with a problem, got %d", n)
	}
	s.expect("/jobs/infra/root", "No host is watched yet", "install a root watcher")

	guest := &model.Permissions{Projects: map[string]model.ProjectRights{"infra": {Jobs: map[string]model.Rights{"plain": model.RightView}}}}
	w := httptest.NewRecorder()
	s.ServeHTTP(w, httptest.NewRequestWithContext(model.WithPermissions(t.Context(), guest), http.MethodGet, "/hosts/web1", nil))
	if page := w.Body.String(); !strings.Contains(page, "infra/plain") || strings.Contains(page, "infra/site") || strings.Contains(page, "/root/") {
		t.Errorf("expected only the job that the reader may view:\n%s", page)
	}
}
