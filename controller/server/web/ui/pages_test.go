package ui_test

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/auth"
	"volant/controller/server/cluster"
	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
	"volant/controller/server/setup/settings"
	"volant/controller/server/status/runindex"
	"volant/controller/server/web/ui"
	"volant/controller/server/work/core"
	"volant/controller/server/work/dispatch"
	"volant/controller/server/work/live"
	"volant/controller/server/work/scheduler"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
)

// site serves the pages over sample records, for a user who is logged in.
type site struct {
	http.Handler
	pages    http.Handler // without a user
	t        testing.TB
	history  *runindex.History
	services *dispatch.Services
}

// newSite returns the pages of a server. With a directory, that is the project infra.
func newSite(t testing.TB, infra ...string) *site {
	t.Helper()
	set := settings.Defaults()
	for _, path := range infra {
		set.Projects = map[string]settings.Project{"infra": {Path: path}}
	}
	dir := t.TempDir()
	db, err := storetest.Open(t, filepath.Join(dir, "volant.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := db.Close(); err != nil {
			t.Error(err)
		}
	})
	log := slog.New(slog.DiscardHandler)
	h := runindex.New(db, record.Dir(filepath.Join(dir, "records")))
	jobs, err := dispatch.NewServices(&core.Env{Dir: "/srv/volant", DB: db, Cluster: cluster.New(cluster.Config{DB: db}), Now: time.Now, History: h, Settings: set, Projects: projects.New(projects.Config{DB: db, Settings: set, Log: log})})
	if err != nil {
		t.Fatal(err)
	}
	p, err := ui.New(ui.Options{History: h, Live: live.New(h, log), Log: log, Services: jobs, Scheduler: scheduler.New(scheduler.Config{DB: db, Now: time.Now, Jobs: jobs.AllJobs})})
	if err != nil {
		t.Fatal(err)
	}
	mux := http.NewServeMux()
	p.Register(mux)
	return &site{t: t, pages: mux, history: h, services: jobs, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mux.ServeHTTP(w, r.WithContext(auth.With(r.Context(), &model.User{Name: "ana", Role: model.Administrator})))
	})}
}

func (s *site) add(r sample.Run) string {
	s.t.Helper()
	id, err := sample.Write(string(s.history.Records()), r)
	if err == nil {
		err = s.history.Add(s.t.Context(), id)
	}
	if err != nil {
		s.t.Fatal(err)
	}
	return id
}

func (s *site) get(path string, want int) string {
	s.t.Helper()
	w := httptest.NewRecorder()
	s.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
	if w.Code != want {
		s.t.Errorf("%s: status %d, want %d\n%s", path, w.Code, want, w.Body)
	}
	return w.Body.String()
}

// TestEmptyServerExplainsFirstProject: a server without projects says how to get the first one.
func TestEmptyServerExplainsFirstProject(t *testing.T) {
	s := newSite(t)
	if page := s.get("/jobs", http.StatusOK); !strings.Contains(page, "/srv/volant/server.yml") || !strings.Contains(page, "volant.yml") {
		t.Errorf("it does not name the files:\n%s", page)
	}
	s = newSite(t, t.TempDir())
	if page := s.get("/jobs", http.StatusOK); !strings.Contains(page, "There is no") || strings.Contains(page, "the last jobs") {
		t.Errorf("a project without a file has no earlier jobs:\n%s", page)
	}
}

// TestHostileNamesAreEscaped: names that hosts and users chose are rendered as plain text.
func TestHostileNamesAreEscaped(t *testing.T) {
	s := newSite(t)
	names := []string{"<script>alert(1)</script>", `a"b onload=x`, "rtl\u202egnp.exe", "esc\x1b[31m", "..", "new\nline"}
	for i, name := range names {
		id := s.add(sample.Run{
			Begun: time.Now().Add(-time.Duration(i) * time.Minute), Who: name, Machine: name, Playbook: name, Limit: name, Hosts: names, Groups: map[string][]string{name: names},
			Tasks: []sample.Task{{Name: name, Path: name, On: func(string) sample.Outcome { return sample.Outcome{Is: record.Failed, Message: name} }}},
		})
		for _, path := range []string{"/", "/runs", "/hosts", "/runs/" + id, "/runs/" + id + "/tasks/1", "/runs/" + id + "/log?q=" + url.QueryEscape(name[:2]), "/runs/" + id + "/log", "/runs/" + id + "/hosts", "/runs/" + id + "/timing", "/runs/" + id + "/parameters", "/hosts/" + url.PathEscape(name), "/search?q=" + url.QueryEscape(name)} {
			if path == "/hosts/.." { // which browsers take for a directory
				continue
			}
			page := s.get(path, http.StatusOK)
			for _, bad := range []string{"<script>alert", `a"b`, "\u202e", "\x1b"} {
				if strings.Contains(page, bad) {
					t.Errorf("%s has %q as it is", path, bad)
				}
			}
		}
	}
}

// TestPagesShowFailedRun visits every page about one failed run.
func TestPagesShowFailedRun(t *testing.T) {
	if got := newSite(t).get("/", http.StatusOK); !strings.Contains(got, "There are no runs yet") {
		t.Errorf("the first page of a new server: %s", got)
	}
	s := newSite(t)
	const nasty = `<script>alert("x")</script>`
	hosts := append(sample.Names("web", 3), "a/b", "..", nasty)
	run := sample.Run{
		Begun: time.Now().Add(-time.Minute), Hosts: hosts, Groups: map[string][]string{"web": hosts[:3], nasty: hosts[3:]},
		Facts:    func(string) map[string]string { return map[string]string{"kernel": nasty, "distribution": "Debian"} },
		Packages: func(string) map[string]string { return map[string]string{"openssl": "3.0.16"} },
		Tasks: []sample.Task{
			{Name: "Install " + nasty, On: func(h string) sample.Outcome {
				if h == "web2" {
					return sample.Outcome{Is: record.Failed, Message: "no space " + nasty}
				}
				return sample.Outcome{}
			}},
			{Name: "Configure", On: func(string) sample.Outcome {
				return sample.Outcome{Is: record.Changed, File: "/etc/" + nasty, Before: "a\n", After: nasty + "\n"}
			}},
		},
	}
	before := s.add(run)
	run.Begun = time.Now()
	id := s.add(run)
	for path, want := range map[string]string{
		"/": "needs attention", "/runs": "6 hosts, 5 changed, 1 failed", "/runs/" + id: "<h2>Failures", "/runs/" + id + "/tasks/3": "no space",
		"/runs/" + id + "/hosts/web2": "no space", "/runs/" + id + "/hosts/a%2Fb": "Configure", "/runs/" + id + "/hosts/%00..": "Configure", "/runs/" + id + "/compare/" + before: "every task had the same result",
		"/hosts": "Debian", "/hosts/web1": "openssl", "/hosts/a%2Fb": "a/b", "/search?q=space": "no space", "/search?q=openssl": "3.0.16", "/?group=web": "3 hosts",
		"/runs?host=web2&state=bad": "failed",
	} {
		got := s.get(path, http.StatusOK)
		if !strings.Contains(strings.ToLower(got), strings.ToLower(want)) {
			t.Errorf("%s does not have %q:\n%s", path, want, got)
		}
		if strings.Contains(got, nasty) {
			t.Errorf("%s has a text of a host as HTML", path)
		}
	}
	if got := s.get("/runs/"+id+"/text", http.StatusOK); !strings.Contains(got, "PLAY RECAP") {
		t.Errorf("text: %s", got)
	}
	if got := s.get("/runs.csv", http.StatusOK); strings.Count(got, "\n") != 3 {
		t.Errorf("CSV: %s", got)
	}
	for _, path := range []string{"/runs/20200101-000000-abcd", "/hosts/db9", "/nothing", "/runs/" + id + "/tasks/99", "/runs/" + id + "/hosts/db9", "/runs/..%2F..%2Fetc%2Fpasswd"} {
		s.get(path, http.StatusNotFound)
	}
	s.get("/runs?since=soon", http.StatusBadRequest)
}
