package ui_test

import (
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
)

// rows returns the first group of each match on a page.
func (s *site) rows(path, pattern string) (found []string) {
	s.t.Helper()
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(s.get(path, http.StatusOK), -1) {
		found = append(found, html.UnescapeString(m[1]))
	}
	return found
}

func (s *site) expectRows(pattern string, want map[string]string) {
	s.t.Helper()
	for path, rows := range want {
		if got := strings.Join(s.rows(path, pattern), " "); got != rows {
			s.t.Errorf("%s lists %q, want %q", path, got, rows)
		}
	}
}

func projectWith(t *testing.T, volantYML string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range map[string]string{"site.yml": "- hosts: all\n", "volant.yml": volantYML} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func failOn(name string) []sample.Task {
	return []sample.Task{{Name: "Install", On: func(host string) sample.Outcome {
		if host == name {
			return sample.Outcome{Is: record.Failed, Message: "no space"}
		}
		return sample.Outcome{}
	}}}
}

func TestListsRejectInvalidParameters(t *testing.T) {
	s := newSite(t, projectWith(t, "jobs: {site: {playbook: site.yml}}"))
	for path := range strings.FieldsSeq(`/runs?sort=x /runs?sort=--started /runs?check=maybe /runs?state=x /runs?since=x /runs?page=0
		/runs?job=a&job=b /runs?text=%zz /runs.csv?sort=x /runs.csv?check=x /hosts?sort=x /hosts?state=x /jobs?sort=x /jobs?status=x
		/jobs?projects.sort=x /runs?kind=x /runs.csv?kind=x /search?q=a&hosts.page=-1 /search?kind=x /jobs/infra/site?hosts.sort=x`) {
		s.get(path, http.StatusBadRequest)
	}
	s.get("/hosts?text="+strings.Repeat("x", 501), http.StatusBadRequest)
}

func TestRunsHideDriftChecksAndCSVFollows(t *testing.T) {
	s := newSite(t, projectWith(t, "jobs: {site: {playbook: site.yml}}"))
	ids := map[string]string{}
	for i, r := range []sample.Run{
		{Job: "infra/real", Who: "zoe", Request: 1, Tasks: []sample.Task{{Name: "Slow", Took: time.Minute}}},
		{Job: "infra/preview", Check: true, Tasks: failOn("")},
		{Job: "infra/nightly", Who: "schedule", Tasks: failOn("")},
		{Job: "infra/drift", Who: "schedule", Check: true, Tasks: failOn("web1")},
	} {
		r.Begun, r.Hosts = time.Now().Add(time.Duration(i-9)*time.Hour), []string{"web1"}
		ids[r.Job] = s.add(r)
	}
	err := s.services.DB.Update(t.Context(), func(tx *store.Tx) error {
		q := &model.Request{RunSpec: model.RunSpec{Project: "infra", Job: "real", Reason: "Rotate <keys>"}, State: model.RequestQueued, Requested: time.Now()}
		if err := tx.AddRequest(t.Context(), q); err != nil {
			return err
		}
		done := *q
		done.State, done.Run = model.RequestFinished, ids["infra/real"]
		return tx.UpdateRequest(t.Context(), q, &done)
	})
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{
		"/runs": "nightly preview real", "/runs?check=all": "drift nightly preview real", "/runs?check=no": "nightly real", "/runs?check=yes": "drift preview",
		"/runs?check=drift": "drift", "/runs?who=schedule": "drift nightly", "/runs?text=rotate": "real", "/runs?sort=title&host=web1": "nightly preview real",
		"/runs?sort=-title": "real preview nightly", "/runs?sort=user": "preview nightly real", "/runs?sort=started": "real preview nightly",
		"/runs?sort=-duration&check=no": "real nightly", "/runs?state=failed&check=all": "drift", "/runs?state=bad": "",
	}
	s.expectRows(`>infra/(\w+)</a>`, want)
	for path, rows := range want {
		s.expectRows(`,infra/(\w+),`, map[string]string{s.rows(path, `href="(/runs.csv[^"]*)"`)[0]: rows})
	}
	s.expectRows(`,infra/(\w+),`, map[string]string{"/runs.csv": want["/runs?check=all"]})
	s.expect("/runs", "1 scheduled drift check is hidden", "1 unsuccessful", "Rotate &lt;keys&gt;", `aria-sort="descending"><a class="sort" href="/runs?sort=started">`)
}

func TestJobsFilterSortAndPage(t *testing.T) {
	text := "jobs:\n  backup: {playbook: site.yml, description: Copies the database}\n"
	for i := range 60 {
		text += fmt.Sprintf("  job%d: {playbook: site.yml}\n", i)
	}
	s := newSite(t, projectWith(t, text))
	s.add(sample.Run{Job: "infra/job7", Hosts: []string{"web1"}, Tasks: failOn("web1"), Begun: time.Now().Add(-time.Hour)})
	s.add(sample.Run{Job: "infra/job57", Hosts: []string{"web1"}, Tasks: failOn("")})
	s.expectRows(`<b>(\w+)</b></a>`, map[string]string{
		"/jobs?text=DATABASE+infra": "backup", "/jobs?status=failed": "job7", "/jobs?status=succeeded": "job57", "/jobs?project=other": "",
		"/jobs?text=7&sort=status": "job7 job57 job17 job27 job37 job47", "/jobs?text=7&sort=-last_run": "job57 job7 job17 job27 job37 job47",
		"/jobs?sort=-name&page=2": "job9 job8 job7 job6 job5 job4 job3 job2 job1 job0 backup",
	})
	s.expect("/jobs", "1 to 50 of 61", `aria-label="1 recent run, 1 failed"`)
}

func (s *site) postForm(path string, form url.Values, want int) string {
	s.t.Helper()
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, path, strings.NewReader(form.Encode()))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	s.ServeHTTP(w, r)
	if w.Code != want {
		s.t.Errorf("POST %s with %.200v: status %d, want %d\n%s", path, form, w.Code, want, w.Body)
	}
	return w.Body.String()
}

func TestHostsSortAndSelection(t *testing.T) {
	s := newSite(t, projectWith(t, "jobs: {site: {playbook: site.yml}}"))
	s.add(sample.Run{Hosts: []string{"web9", "web10", "db1", "a,b"}, Tasks: failOn("web10")})
	s.expectRows(`<a href="/hosts/[^"]*">(.*?)</a>`, map[string]string{
		"/hosts": "a,b db1 web9 web10", "/hosts?sort=-name&text=web": "web10 web9", "/hosts?sort=-status": "web10 a,b db1 web9",
	})
	job := []string{"infra/site"}
	for _, form := range []url.Values{
		{"job": job},
		{"job": job, "host": {""}},
		{"host": {"db1"}},
		{"job": job, "matching": {""}},
		{"job": job, "matching": {"txet=web&state=&group="}},
		{"job": job, "matching": {"text=nothing&state=&group="}},
	} {
		s.postForm("/jobs", form, http.StatusUnprocessableEntity)
	}
	for _, form := range []url.Values{{"what": {"run"}}, {"what": {"run"}, "selected": {""}}, {"what": {"run"}, "selected": {","}}} {
		s.postForm("/jobs/infra/site/hosts", form, http.StatusUnprocessableEntity)
	}
	if open, err := s.services.DB.OpenRequests(t.Context()); err != nil || len(open) > 0 {
		t.Errorf("the requests are %v, %v; want none for empty selections", open, err)
	}
	boxes := s.rows("/hosts?text=,", `name="host" value="([^"]*)"`)
	form := url.Values{"job": job, "host": slices.Concat(boxes, []string{"db1", "db1"})}
	if page := s.postForm("/jobs", form, http.StatusOK); !strings.Contains(page, `name="selected" value="a%2Cb,db1"`) || !strings.Contains(page, "Run on 2 hosts") {
		t.Errorf("want a preview for a,b and db1, got:\n%s", page)
	}
}

func TestOldRunsGetTheirCommitsFromTheRepository(t *testing.T) {
	dir := projectWith(t, "jobs: {site: {playbook: site.yml}}")
	var out []byte
	for _, args := range []string{"init -q", "remote add origin https://ana:s3cret@gitlab.example.com/ops/infra.git", "commit -q --allow-empty -m <b>First", "rev-parse HEAD"} {
		var err error
		options := []string{"-C", dir, "-c", "user.name=Ben Okri", "-c", "user.email=ben@example.com"}
		if out, err = exec.CommandContext(t.Context(), "git", append(options, strings.Fields(args)...)...).CombinedOutput(); err != nil {
			t.Fatalf("git %s: %v: %s", args, err, out)
		}
	}
	hash, s := strings.TrimSpace(string(out)), newSite(t, dir)
	for i, commit := range []string{strings.Repeat("1", 40), "--output=x", hash} { // unknown ones must not hide the others
		s.add(sample.Run{Job: "infra/site", Commit: commit, Hosts: []string{"web1"}, Tasks: failOn(""), Begun: time.Now().Add(-time.Duration(i) * time.Hour)})
	}
	for _, path := range []string{"/runs", "/jobs/infra/site", "/search?q=" + hash[:8]} {
		if page := s.expect(path, `href="https://gitlab.example.com/ops/infra/-/commit/`+hash+`"`, "&lt;b&gt;First", "Ben Okri"); strings.Contains(page, "s3cret") {
			t.Errorf("%s shows the password of the remote, want it removed", path)
		}
	}
}
