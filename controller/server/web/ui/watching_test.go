package ui_test

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/remediation"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
)

func TestPagesSayWhatIsNotWatched(t *testing.T) {
	s := newSite(t, projectWith(t, "jobs:\n  site: {playbook: site.yml, watch: true}\n  root: {playbook: site.yml, watch: {root: true}}\n  plain: {playbook: site.yml}\n"))
	for _, job := range []string{"site", "root", "plain"} {
		s.add(sample.Run{Job: "infra/" + job, Request: 1, Hosts: []string{"web1"}, Tasks: []sample.Task{{Name: "Configure"}}})
	}
	statuses := []model.WatchStatus{{
		Host: "web1", Watched: 7, NotWatched: 3, DelayedUntil: time.Now(), Unwatched: []model.Unwatched{{Kind: "file", Name: "/root/<b>", Reason: "permission denied", Denied: true}},
	}}
	for _, host := range sample.Names("db", 25) {
		statuses = append(statuses, model.WatchStatus{Host: host, Problem: "<i>no route"})
	}
	if err := s.services.DB.Update(t.Context(), func(tx *store.Tx) (err error) {
		for i := 0; i < len(statuses) && err == nil; i++ {
			statuses[i].Project, statuses[i].Job = "infra", "site"
			err = tx.PutWatchStatus(t.Context(), &statuses[i])
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	s.expect("/jobs/infra/site", "No server listens", "26 with a problem")
	if err := s.services.DB.Update(t.Context(), func(tx *store.Tx) error {
		_, err := tx.RegisterServer(t.Context(), model.Server{ID: s.services.Cluster.ID})
		return err
	}); err != nil {
		t.Fatal(err)
	}
	s.expect("/hosts/web1", "7 resources watched", "3 resources not watched", "/root/&lt;b&gt;", "and 2 more", "<code>watch: {root: true}</code>",
		"The agent has not reported yet.", "is not set: infra/plain", "so the next one waits until")
	page := s.expect("/jobs/infra/site", "1 host watched", "1 of them partly", "25 with a problem", "5 more hosts")
	if n := strings.Count(page, "&lt;i&gt;no route"); n != 20 {
		t.Errorf("expected 20 hosts with a problem, got %d", n)
	}
	s.expect("/jobs/infra/root", "No host is watched yet", "install a root watcher")
	if err := s.services.DB.Update(t.Context(), func(tx *store.Tx) error {
		statuses[0].Job = "root"
		return tx.PutWatchStatus(t.Context(), &statuses[0])
	}); err != nil {
		t.Fatal(err)
	}
	s.expect("/hosts/web1", "only root can read, run the job.")

	guest := &model.Permissions{Projects: map[string]model.ProjectRights{"infra": {Jobs: map[string]model.Rights{"plain": model.RightView}}}}
	w := httptest.NewRecorder()
	s.ServeHTTP(w, httptest.NewRequestWithContext(model.WithPermissions(t.Context(), guest), http.MethodGet, "/hosts/web1", nil))
	if page := w.Body.String(); !strings.Contains(page, "infra/plain") || strings.Contains(page, "infra/site") || strings.Contains(page, "/root/") {
		t.Errorf("expected only the job that the reader may view:\n%s", page)
	}
}

func TestFindingsSayWhatRemediationDoes(t *testing.T) {
	s := newSite(t, projectWith(t, "jobs:\n  site: {playbook: site.yml, remediate: {grace: 10m}, alerts: {match: {alertname: DiskFull}}}\n"))
	run := sample.Run{Begun: time.Now().Add(-time.Hour), Job: "infra/site", Request: 1, Hosts: []string{"a", "b", "c", "d", "<e>"}, Tasks: []sample.Task{{Name: "Configure"}}}
	s.add(run)
	run.Begun, run.Check, run.Tasks[0].On = time.Now(), true, func(string) sample.Outcome { return sample.Outcome{Is: record.Changed} }
	s.add(run)
	due := remediation.Drift{Since: run.Begun, Due: time.Now().Add(time.Hour)}
	if err := s.services.DB.Update(t.Context(), func(tx *store.Tx) error {
		return tx.UpdateRemediation(t.Context(), "infra/site", nil, remediation.State{
			"a": {Drift: due}, "b": {Drift: due}, "c": {Drift: due, Request: 7},
			"d": {Drift: remediation.Drift{Since: run.Begun, Suspended: "It is <held>."}}, "<e>": {Drift: due, Stopped: "It keeps returning."},
		})
	}); err != nil {
		t.Fatal(err)
	}
	const stopped = "Automatic remediation has stopped</h2>"
	for _, path := range []string{"/", "/jobs/infra/site"} {
		s.expect(path, "on a, b applies the job from <time", `on c has <a href="/requests/7">`, "on d does not apply. It is &lt;held&gt;.", stopped, "on &lt;e&gt;<br>It keeps returning.")
	}
	s.expect("/jobs/infra/site", "after 10 min, on 1 host at a time", "DiskFull")
	if page := s.expect("/hosts/a", "Automatic remediation applies the job from"); strings.Contains(page, stopped) {
		t.Error("expected no stop of another host")
	}
	for _, c := range []struct {
		form url.Values
		want int
	}{{url.Values{}, http.StatusUnprocessableEntity}, {url.Values{"host": {"%3Ce%3E"}}, http.StatusSeeOther}} {
		r, w := httptest.NewRequest(http.MethodPost, "/jobs/infra/site/remediation/resume", strings.NewReader(c.form.Encode())), httptest.NewRecorder()
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		s.ServeHTTP(w, r)
		if w.Code != c.want {
			t.Errorf("resuming with %v: expected status %d, got %d: %s", c.form, c.want, w.Code, w.Body)
		}
	}
	if strings.Contains(s.expect("/"), stopped) {
		t.Error("expected no stop after it was resumed")
	}
}
