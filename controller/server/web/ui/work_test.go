package ui_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
)

func (s *site) write(do func(*store.Tx) error) {
	s.t.Helper()
	if err := s.services.DB.Update(s.t.Context(), do); err != nil {
		s.t.Fatal(err)
	}
}

// addRequest adds a request of infra/site. Unless hosts is empty, it has a run on them.
func (s *site) addRequest(reason string, o model.Options, state model.RequestState, cause model.Cause, hosts ...string) *model.Request {
	s.t.Helper()
	spec := model.RunSpec{Project: "infra", Job: "site", Reason: reason, Options: o, Requester: model.Requester{Kind: model.ByUser, Name: "ben"}}
	q := &model.Request{RunSpec: spec, State: state, Cause: cause, Requested: time.Now().Add(-time.Hour)}
	s.write(func(tx *store.Tx) error { return tx.AddRequest(s.t.Context(), q) })
	if len(hosts) > 0 {
		run := sample.Run{Job: "infra/site", Request: q.ID, Hosts: hosts, Tasks: failOn(""), Begun: q.Requested.Add(time.Duration(q.ID) * time.Minute)}
		started := *q
		started.Started = run.Begun
		s.write(func(tx *store.Tx) error { return tx.UpdateRequest(s.t.Context(), q, &started) })
		started.Run = s.add(run)
		s.write(func(tx *store.Tx) error { return tx.UpdateRequest(s.t.Context(), q, &started) })
		q = &started
	}
	return q
}

// siteWithWork has a halted rollout with a wave on web1, and three other requests.
func siteWithWork(t *testing.T) (s *site, wave, plain *model.Request) {
	s = newSite(t, projectWith(t, "jobs: {site: {playbook: site.yml}}"))
	s.addPipeline(sample.Rollout("infra", "site", 2, 1, 1))
	wave = s.addRequest("", model.Options{Parent: &model.Parent{Pipeline: 1, Kind: model.StageWave}}, model.RequestFinished, "", "web1")
	s.addRequest("Open the firewall", model.Options{Limit: "edge"}, model.RequestCanceled, model.CauseRejected)
	s.addRequest("Next window", model.Options{}, model.RequestQueued, "")
	return s, wave, s.addRequest("Rotate the keys", model.Options{}, model.RequestFinished, "", "db1")
}

func TestRunsListsEachRequestOnce(t *testing.T) {
	s, wave, plain := siteWithWork(t)
	s.expectRows(`<td class="name">\s*<a href="([^"]*)"`, map[string]string{
		"/runs?sort=status":   "/requests/3 /pipelines/1 /runs/" + plain.Run + " /requests/4",
		"/runs?state=waiting": "/requests/4", "/runs?text=firewall": "/requests/3", "/runs?kind=pipeline": "/pipelines/1",
		"/runs?host=web1": "/pipelines/1", "/runs?host=web1&kind=run": "/runs/" + wave.Run, "/runs?host=db1": "/runs/" + plain.Run,
	})
	s.expectNone("/runs", `href="/requests"`, `href="/pipelines"`)
	s.expect("/runs", `data-live="/live"`, "1 to 4 of 4", ">Rejected<", ">Queued<", ">Halted<")

	csv := s.rows("/runs?sort=status", `href="(/runs.csv[^"]*)"`)[0]
	s.expectRows(`,(\w+),infra/site,`, map[string]string{csv: "rejected halted ok queued", "/runs.csv": "ok ok"})
	s.expect(csv, ",3,Open the firewall\n")
}

func TestFormerListsLeadToRuns(t *testing.T) {
	s, _, _ := siteWithWork(t)
	for path, want := range map[string]string{
		"/requests": "/runs", "/requests?state=asked": "/runs?state=asked", "/requests?state=over&sort=-requested": "/runs?sort=-started&state=finished",
		"/requests?project=infra&state=withdrawn&text=a": "/runs?project=infra&state=cancelled&text=a",
		"/pipelines": "/runs?kind=pipeline", "/pipelines?job=infra/site&state=halted": "/runs?job=infra%2Fsite&kind=pipeline&state=halted",
	} {
		if got := s.answer(path, "").Header().Get("Location"); got != want {
			t.Errorf("%s leads to %q, want %q", path, got, want)
		}
	}
	for _, state := range model.PipelineStates {
		s.get(s.answer("/pipelines?state="+string(state), "").Header().Get("Location"), http.StatusOK)
	}
	for state := range strings.FieldsSeq("asked waiting running over withdrawn broken") {
		s.get(s.answer("/requests?sort=job&state="+state, "").Header().Get("Location"), http.StatusOK)
	}
}

func TestRunsCountsOnlyAhead(t *testing.T) {
	s := newSite(t)
	s.write(func(tx *store.Tx) (err error) {
		for i := 0; i < 1020 && err == nil; i++ {
			err = tx.AddRequest(t.Context(), &model.Request{
				RunSpec: model.RunSpec{Project: "infra", Job: "site"}, State: model.RequestCanceled, Requested: time.Now(),
			})
		}
		return err
	})
	s.expect("/runs", "1 to 50 of more than 1000", `href="/requests/1020"`)
	s.expectNone("/runs", ">Last<")
	s.expect("/runs?page=2", "51 to 100 of 1020", `href="/requests/970"`)
	s.expect("/runs?page=99", "1001 to 1020 of 1020")
	if lines := strings.Count(s.get("/runs.csv?kind=all", http.StatusOK), "\n"); lines != 1021 {
		t.Errorf("got %d lines of CSV, want the header and 1020 rows", lines)
	}
}

func TestActionsHaveOneNameAndPlace(t *testing.T) {
	s, _, plain := siteWithWork(t)
	s.addPipeline(&model.Pipeline{Project: "infra", Job: "site", Kind: model.PipelineSteps, State: model.PipelineSucceeded})
	for path, want := range map[string]string{
		"/pipelines/1": "Cancel", "/requests/4": "Cancel", "/runs/" + plain.Run: "Rerun…", "/requests/3": "Rerun…", "/pipelines/6": "Rerun…",
	} {
		s.expectRows(`(?s)<div class="act">.*?([^>]*)</(?:a|button)>(?:</form>)?\s*</div>`, map[string]string{path: want})
	}
	s.expect(s.rows("/requests/3", `href="([^"]*)">Rerun`)[0], `name="again" value="3"`, "edge")
	s.get("/jobs/infra/site?again=2", http.StatusUnprocessableEntity) // a wave
	s.get("/jobs/infra/site?again=99", http.StatusNotFound)
}

func TestSearchFindsReasons(t *testing.T) {
	s, _, plain := siteWithWork(t)
	s.expect("/search?q=ROTATE", `href="/runs/`+plain.Run, "Rotate the keys")
	s.expect("/search?q=firewall", `href="/requests/3"`, ">Rejected<")
	s.expect("/search?q=zebra", "Nothing was found")
}

func TestJobsShowsPausedSchedulesAndHolds(t *testing.T) {
	s := newSite(t, projectWith(t, "jobs: {site: {playbook: site.yml, schedules: [{name: hourly, every: 1h}, {every: 2h}]}}"))
	s.expectNone("/jobs", "paused</a>", "Held on")
	storetest.Exec(t, s.services.DB, `INSERT INTO schedule_pauses (project, job, schedule, name, who, reason, since, resumed) VALUES ('infra', 'site', 'x', 'hourly', 'ana', '', 1, 0)`)
	s.write(func(tx *store.Tx) error {
		return tx.AddHold(t.Context(), &model.Hold{Project: "infra", Job: "site", Hosts: []string{"web1", "web2"}, Since: time.Now()}, nil)
	})
	s.expect("/jobs", "1 schedule paused", "Held on 2 hosts")
}

// answer gets a page as a browser in a time zone does.
func (s *site) answer(path, zone string) *httptest.ResponseRecorder {
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, path, nil)
	r.AddCookie(&http.Cookie{Name: "volant_zone", Value: zone})
	s.ServeHTTP(w, r)
	return w
}

func TestFiltersAndChartsUseTheZoneOfTheReader(t *testing.T) {
	s := newSite(t, projectWith(t, "jobs: {site: {playbook: site.yml}}"))
	begun := time.Now().UTC().Truncate(24 * time.Hour).Add(-25 * time.Hour) // the next day has begun in Tokyo
	id := s.add(sample.Run{Job: "infra/site", Begun: begun, Hosts: []string{"web1"}, Tasks: []sample.Task{{Name: "Slow", Took: time.Minute, On: failOn("web1")[0].On}}})
	s.addPipeline(sample.Rollout("infra", "site", 2, 1, 1))
	for zone, local := range map[string]time.Time{"Asia/Tokyo": begun.In(time.FixedZone("JST", 9*3600)), "Pacific/Honolulu": begun.In(time.FixedZone("HST", -10*3600))} {
		for days, want := range map[int]bool{-1: false, 0: true, 1: false} {
			path := fmt.Sprintf("/runs?since=%s&until=%[1]s", local.AddDate(0, 0, days).Format(time.DateOnly))
			for _, path := range []string{path, strings.Replace(path, "?", ".csv?", 1)} {
				if got := strings.Contains(s.answer(path, zone).Body.String(), id); got != want {
					t.Errorf("%s in %s: has the run of %s: %t, want %t", path, zone, local, got, want)
				}
			}
		}
		stamp, name := local.Format("2 Jan 15:04 MST"), local.Format("MST")
		for path, want := range map[string]string{
			"/jobs": stamp, "/jobs/infra/site": stamp + "</text>", "/hosts/web1": local.Format("from 2 Jan 15:"), "/": "Times are in " + name, "/pipelines/1": name + "</text>",
		} {
			if page := s.answer(path, zone).Body.String(); !strings.Contains(page, want) {
				t.Errorf("%s in %s lacks %q", path, zone, want)
			}
		}
	}
}

func TestVoidRequestIsNotCalledLate(t *testing.T) {
	s := newSite(t, projectWith(t, "jobs: {site: {playbook: site.yml}}"))
	q := s.addRequest("", model.Options{}, model.RequestCanceled, model.CauseExpired)
	void := *q
	void.Error = "The project has changed."
	s.write(func(tx *store.Tx) error { return tx.UpdateRequest(t.Context(), q, &void) })
	s.expect("/requests/1", void.Error)
	s.expectNone("/requests/1", "in time")
}
