package api_test

import (
	"encoding/json"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/controller/report/record"
	"volant/controller/server/auth"
	"volant/controller/server/cluster"
	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
	"volant/controller/server/setup/settings"
	"volant/controller/server/status/runindex"
	"volant/controller/server/web/api"
	"volant/controller/server/work/core"
	"volant/controller/server/work/dispatch"
	"volant/controller/server/work/live"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
	"volant/wire"
)

// collecting is a mux that records its routes.
type collecting struct {
	*http.ServeMux
	patterns []string
}

func (c *collecting) HandleFunc(pattern string, do func(http.ResponseWriter, *http.Request)) {
	c.patterns = append(c.patterns, pattern)
	c.ServeMux.HandleFunc(pattern, do)
}

// service is the API over a directory of records. The header Who names the user.
type service struct {
	*httptest.Server
	t       *testing.T
	mux     *collecting
	history *runindex.History
	watcher *live.Watcher
	records string
}

func newService(t *testing.T) *service {
	t.Helper()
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
	s := &service{t: t, mux: &collecting{ServeMux: http.NewServeMux()}, records: filepath.Join(dir, "records")}
	log := slog.New(slog.DiscardHandler)
	s.history = runindex.New(db, record.Dir(s.records))
	s.watcher = live.New(s.history, log)
	receiver := record.NewReceiver(record.Dir(s.records))
	t.Cleanup(receiver.Close)
	people, err := auth.New(db, log, auth.Options{})
	if err != nil {
		t.Fatal(err)
	}
	set := settings.Defaults()
	services, err := dispatch.NewServices(&core.Env{
		Dir: dir, DB: db, Cluster: cluster.New(cluster.Config{DB: db}), Now: time.Now, History: s.history, Access: people, Settings: set, Log: log,
		Projects: projects.New(projects.Config{DB: db, Settings: set, Log: log}),
	})
	if err != nil {
		t.Fatal(err)
	}
	api.Register(s.mux, api.Options{Services: services, Access: people, History: s.history, Live: s.watcher, Receiver: receiver, Log: log, Release: "1.2.3"})
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
		s.mux.ServeHTTP(w, r.WithContext(auth.With(r.Context(), &model.User{Name: name, Role: model.Administrator})))
	}))
	t.Cleanup(s.Close)
	return s
}

// get requests a path and decodes the response into v.
func (s *service) get(path string, want int, v any) {
	s.t.Helper()
	resp, err := http.Get(s.URL + path)
	if err != nil {
		s.t.Fatal(err)
	}
	defer resp.Body.Close() //nolint:errcheck // only read
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		s.t.Fatal(err)
	}
	if resp.StatusCode != want {
		s.t.Errorf("%s: status %d, want %d: %s", path, resp.StatusCode, want, body)
	}
	if got := resp.Header.Get(model.ReleaseHeader); got != wire.Number {
		s.t.Errorf("%s: release %q, want %s", path, got, wire.Number)
	}
	if err := json.Unmarshal(body, v); err != nil {
		s.t.Errorf("%s: %v: %s", path, err, body)
	}
}

// TestOpenAPIMatchesRoutes compares the OpenAPI document with the registered routes.
func TestOpenAPIMatchesRoutes(t *testing.T) {
	s := newService(t)
	var described struct {
		Paths map[string]map[string]struct {
			Summary string
		}
	}
	s.get("/api/v2/openapi.json", http.StatusOK, &described)
	var got []string
	for path, methods := range described.Paths {
		for method, op := range methods {
			got = append(got, strings.ToUpper(method)+" "+path)
			if op.Summary == "" {
				t.Errorf("%s %s has no summary", method, path)
			}
		}
	}
	want := slices.DeleteFunc(slices.Clone(s.mux.patterns), func(p string) bool { return p == "/api/" || strings.Contains(p, "/openapi") })
	slices.Sort(got)
	slices.Sort(want)
	if diff := cmp.Diff(want, got); diff != "" || len(got) < 10 {
		t.Errorf("served and described: %s", diff)
	}
	var problem struct{ Detail string }
	s.get("/api/v2/nothing", http.StatusNotFound, &problem)
	if !strings.Contains(problem.Detail, "openapi.json") {
		t.Errorf("an unknown operation: %+v", problem)
	}
}

// TestReadOperationsDescribeRun calls every reading operation for a run.
func TestReadOperationsDescribeRun(t *testing.T) {
	s := newService(t)
	hosts := append(sample.Names("web", 2), "a/b")
	id, err := sample.Write(s.records, sample.Run{
		Hosts: hosts, Groups: map[string][]string{"web": hosts[:2]}, Facts: func(string) map[string]string { return map[string]string{"kernel": "6.12"} },
		Tasks: []sample.Task{{Name: "Install", On: func(h string) sample.Outcome {
			if h == "web2" {
				return sample.Outcome{Is: record.Failed, Message: "no space"}
			}
			return sample.Outcome{Is: record.Changed}
		}}},
	})
	if err == nil {
		err = s.history.Add(t.Context(), id)
	}
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{
		"/runs?failed=true": id, "/runs/" + id: `"failed":1`, "/runs/" + id + "/results": `"message":"no space"`, "/runs/" + id + "/tasks/2/results": `"outcome":"failed"`,
		"/runs/" + id + "/hosts/a%2Fb/results": `"outcome":"changed"`, "/hosts?status=failed": "web2", "/hosts?group=web": "web1", "/hosts/web1": `"kernel":"6.12"`,
		"/search?q=space": id, "/changes": "Install", "/users": "[]", "/tokens": "[]", "/audit-log": "[]",
	} {
		var body json.RawMessage
		s.get("/api/v2"+path, http.StatusOK, &body)
		if !strings.Contains(string(body), want) {
			t.Errorf("%s does not have %s: %s", path, want, body)
		}
	}
	for path, want := range map[string]int{
		"/runs/20200101-000000-abcd": 404, "/hosts/db1": 404, "/runs/" + id + "/tasks/9/results": 404, "/runs?since=soon": 422, "/runs?limit=0": 422, "/search": 422,
	} {
		var problem struct {
			Status int
			Errors []map[string]any
		}
		s.get("/api/v2"+path, want, &problem)
		for _, e := range problem.Errors {
			if _, ok := e["value"]; ok {
				t.Errorf("%s: an error repeats what was sent: %v", path, e)
			}
		}
	}
}

// TestRemovingRecordIsAudited removes a record and expects an entry in the audit log.
func TestRemovingRecordIsAudited(t *testing.T) {
	s := newService(t)
	id, err := sample.Write(s.records, sample.Run{Hosts: sample.Names("web", 2)})
	if err == nil {
		err = s.history.Add(t.Context(), id)
	}
	if err != nil {
		t.Fatal(err)
	}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodDelete, s.URL+"/api/v2/runs/"+id, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []int{http.StatusNoContent, http.StatusNotFound} {
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close() // not read
		if resp.StatusCode != want {
			t.Errorf("status %d, want %d", resp.StatusCode, want)
		}
	}
	var log struct {
		Items []struct{ Action, Target string }
	}
	s.get("/api/v2/audit-log", http.StatusOK, &log)
	if len(log.Items) != 1 || log.Items[0].Target != id {
		t.Errorf("the log: %+v", log)
	}
}

// TestRecordIsReceivedDuringRun sends a record while its run is in progress, as --report does.
func TestRecordIsReceivedDuringRun(t *testing.T) {
	s := newService(t)
	dir := t.TempDir()
	step := sample.Task{Name: "Install", On: func(string) sample.Outcome { return sample.Outcome{Is: record.Changed, Message: "done"} }}
	run, err := sample.Begin(dir, sample.Run{
		Hosts: sample.Names("web", 3), Tasks: []sample.Task{step, step, step}, Facts: func(h string) map[string]string { return map[string]string{"kernel": h} },
	})
	if err != nil {
		t.Fatal(err)
	}
	token := filepath.Join(dir, "token")
	if err := os.WriteFile(token, []byte("ana\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	sender, err := record.Dir(dir).SenderOf(run.ID(), record.Server{URL: s.URL, TokenFile: token})
	if err != nil {
		t.Fatal(err)
	}
	size := func() int64 {
		st, err := os.Stat(record.Dir(dir).Path(run.ID()))
		if err != nil {
			t.Fatal(err)
		}
		return st.Size()
	}
	for before := size(); run.Step(); before = size() {
		testwait.Until(t, "the recorder to write the task", func() bool { return size() > before })
		if err := sender.More(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if _, r, err := s.history.Summary(t.Context(), run.ID()); err != nil || r.State != record.StateRunning {
		t.Errorf("while the run goes on: %v, %v", r, err)
	}
	if err := run.End(); err != nil {
		t.Fatal(err)
	}
	if err := sender.More(t.Context()); err != nil {
		t.Fatal(err)
	}
	want, err := os.ReadFile(record.Dir(dir).Path(run.ID()))
	if err != nil {
		t.Fatal(err)
	}
	stored, err := s.history.Record(t.Context(), run.ID())
	if err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(stored.Path(run.ID()))
	if err != nil || string(got) != string(want) {
		t.Errorf("the server has %d bytes of %d: %v", len(got), len(want), err)
	}
	if err := s.history.Add(t.Context(), run.ID()); err != nil {
		t.Fatal(err)
	}
	h, err := s.history.Host(t.Context(), "web2")
	if err != nil || h.Kernel != "web2" {
		t.Errorf("the facts did not come along: %+v, %v", h, err)
	}
	if from := stored.From(run.ID()); from != "ana" {
		t.Errorf("sent by %q", from)
	}

	// Sending it again is accepted from the same user, and refused from another.
	again, err := record.Dir(dir).SenderOf(run.ID(), record.Server{URL: s.URL, TokenFile: token})
	if err == nil {
		err = again.More(t.Context())
	}
	if err != nil {
		t.Errorf("sent again: %v", err)
	}
	other, err := record.Dir(dir).SenderOf(run.ID(), record.Server{URL: s.URL})
	if err == nil {
		err = other.More(t.Context())
	}
	if err == nil || !strings.Contains(err.Error(), "sent by another user") {
		t.Errorf("sent by somebody else: %v", err)
	}
}

// TestInvalidRecordsAreRefused sends records that no run writes.
func TestInvalidRecordsAreRefused(t *testing.T) {
	s := newService(t)
	dir := t.TempDir()
	id, err := sample.Write(dir, sample.Run{Hosts: sample.Names("web", 3)})
	if err != nil {
		t.Fatal(err)
	}
	good, err := os.ReadFile(record.Dir(dir).Path(id))
	if err != nil {
		t.Fatal(err)
	}
	other := strings.Replace(id, "-", "-0", 1)[:len(id)]
	bodies := map[string][]byte{
		"/records/" + id + "?offset=0": []byte("no record"), "/records/" + other + "?offset=0": good, "/records/..%2Fx?offset=0": good,
		"/records/" + id: good[:len(good)/2], "/records/" + id + "?offset=-1": good, "/facts/" + strings.Repeat("0", 32): good, "/facts/x": good,
	}
	for _, path := range slices.Sorted(maps.Keys(bodies)) {
		resp, err := http.Post(s.URL+"/api/v1"+path, "application/zstd", strings.NewReader(string(bodies[path])))
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close() // nothing was read
		if resp.StatusCode != http.StatusUnprocessableEntity {
			t.Errorf("%s: status %d", path, resp.StatusCode)
		}
	}
	if archive := s.history.Archive(); archive != nil {
		if left, err := archive.IDs(t.Context()); err != nil || len(left) != 0 {
			t.Errorf("something stayed: %v, %v", left, err)
		}
	} else if left, err := os.ReadDir(s.records); err != nil || len(left) != 0 {
		t.Errorf("something stayed: %v, %v", left, err)
	}
}
