package record

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"volant/controller/report/events"
)

// receiver takes records as a server does.
type receiver struct {
	mu    sync.Mutex
	files map[string][]byte
	down  bool
	token string
}

func (s *receiver) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	id := strings.TrimPrefix(r.URL.Path, "/api/v1/records/")
	body, err := io.ReadAll(r.Body)
	s.token = r.Header.Get("Authorization")
	if s.down || err != nil {
		http.Error(w, `{"error": "out of order"}`, http.StatusServiceUnavailable)
		return
	}
	if offset, err := strconv.Atoi(r.URL.Query().Get("offset")); err != nil || offset != len(s.files[id]) {
		w.WriteHeader(http.StatusConflict)
	} else {
		s.files[id] = append(s.files[id], body...)
	}
	_ = json.NewEncoder(w).Encode(map[string]int{"size": len(s.files[id])})
}

// TestSenderDeliversWholeRecords: a server gets a record while it grows, the rest at its end, and what it missed
// with the next run.
func TestSenderDeliversWholeRecords(t *testing.T) {
	take := &receiver{files: map[string][]byte{}}
	web := httptest.NewServer(take)
	defer web.Close()
	dir := Dir(t.TempDir())
	token := filepath.Join(string(dir), "token")
	if err := os.WriteFile(token, []byte("open sesame\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	server := Server{TokenFile: token}
	if err := server.Parse(web.URL + "/"); err != nil {
		t.Fatal(err)
	}
	run := func(id string, down bool) error {
		t.Helper()
		take.mu.Lock()
		take.down = down
		take.mu.Unlock()
		r := New(Run{ID: id, Begun: time.Now()}, nil)
		if err := r.Open(string(dir)); err != nil {
			t.Fatal(err)
		}
		s, err := dir.SenderOf(id, server)
		if err != nil {
			t.Fatal(err)
		}
		ended, done := make(chan struct{}), make(chan error)
		go func() { done <- s.Run(t.Context(), ended) }()
		emitRandomRun(rand.New(rand.NewPCG(7, 1)), events.NewBus(r))
		if err := r.Close(0, nil, nil, ""); err != nil {
			t.Fatal(err)
		}
		close(ended)
		return <-done
	}
	if err := run("first", true); err == nil {
		t.Error("a server that is out of order took a record")
	}
	if left, err := dir.Unsent(); err != nil || len(left) != 1 {
		t.Errorf("to be sent later: %v, %v", left, err)
	}
	if err := run("second", false); err != nil {
		t.Error(err)
	}
	for _, id := range []string{"first", "second"} {
		b, err := os.ReadFile(dir.Path(id))
		if err != nil || !bytes.Equal(b, take.files[id]) {
			t.Errorf("of %s the server has %d bytes, and there are %d, %v", id, len(take.files[id]), len(b), err)
		}
	}
	if left, err := dir.Unsent(); err != nil || len(left) != 0 || take.token != "Bearer open sesame" {
		t.Errorf("left: %v, %v; token %q", left, err, take.token)
	}
	for _, bad := range []string{"", "example.com", "ftp://example.com", "https://joe:secret@example.com"} {
		if err := server.Parse(bad); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v", bad, err)
		}
	}
}

// TestServerThatKeepsNothing: the sender does not retry endlessly, and sends nothing to a login page
// that it is redirected to.
func TestServerThatKeepsNothing(t *testing.T) {
	dir := Dir(t.TempDir())
	r := New(Run{ID: "20260102-030405-abcd", Begun: time.Now()}, nil)
	if err := r.Open(string(dir)); err != nil {
		t.Fatal(err)
	}
	if err := r.Close(0, nil, nil, ""); err != nil {
		t.Fatal(err)
	}
	for _, code := range []int{http.StatusOK, http.StatusConflict, http.StatusFound} {
		asked := 0
		web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			asked++
			w.Header().Set("Location", "/login")
			w.WriteHeader(code)
			_, _ = io.WriteString(w, `{"size": 0}`)
		}))
		s, err := dir.SenderOf(r.ID(), Server{URL: web.URL})
		if err != nil {
			t.Fatal(err)
		}
		if err := s.More(t.Context()); err == nil {
			t.Errorf("%d: no error", code)
		}
		web.Close()
		if asked > 2 {
			t.Errorf("%d: asked %d times", code, asked)
		}
	}
}

func TestFactsThatWereNotStoredAreSentAgain(t *testing.T) {
	dir, name := Dir(t.TempDir()), strings.Repeat("a", 32)
	r := New(Run{ID: "20260102-030405-abcd", Begun: time.Now()}, nil)
	if err := r.Open(string(dir)); err != nil {
		t.Fatal(err)
	}
	path := dir.factsPath(name)
	if err := errors.Join(r.Close(0, nil, nil, ""), os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte("x"), 0o600)); err != nil {
		t.Fatal(err)
	}
	statuses := make(chan int, 1)
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/facts/") {
			w.WriteHeader(<-statuses)
			return
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"size": r.ContentLength, "facts": []string{name}})
	}))
	defer web.Close()
	s, err := dir.SenderOf(r.ID(), Server{URL: web.URL})
	if err != nil {
		t.Fatal(err)
	}
	for _, status := range []int{http.StatusServiceUnavailable, http.StatusFound, http.StatusOK, http.StatusNoContent} {
		statuses <- status
		if err := s.More(t.Context()); (err == nil) != (status == http.StatusNoContent) || len(statuses) > 0 {
			t.Fatalf("%d: expected the facts to be sent, and success only if they are stored; got %v", status, err)
		}
	}
}

// TestOrdinaryRecordStaysSmall bounds the size of an ordinary run: 500 hosts, 200 tasks that change nothing.
func TestOrdinaryRecordStaysSmall(t *testing.T) {
	dir := Dir(t.TempDir())
	r := New(Run{ID: "x", Begun: time.Now()}, nil)
	if err := r.Open(string(dir)); err != nil {
		t.Fatal(err)
	}
	rnd := rand.New(rand.NewPCG(1, 2))
	var hosts []string
	stats := events.NewStats()
	for i := range 500 {
		hosts = append(hosts, "web"+strconv.Itoa(i)+".example.com")
		stats.Host(hosts[i]).OK = 200
	}
	bus := events.NewBus(r)
	bus.Event(events.PlaybookStart{Path: "site.yml"})
	bus.Event(events.PlayStart{Play: &events.Play{Name: "all", Hosts: hosts}})
	for i := range 200 {
		task := &events.Task{ID: uint64(i + 1), Name: "role : task number " + strconv.Itoa(i), Action: "ansible.builtin.template", Path: "/srv/roles/role/tasks/main.yml:" + strconv.Itoa(7*i)}
		bus.Event(events.TaskStart{Task: task})
		usual := time.Duration(rnd.ExpFloat64() * float64(20*time.Millisecond))
		for _, h := range hosts {
			o := &events.Outcome{}
			o.Timing.Total = time.Duration((0.7 + 0.3*rnd.ExpFloat64()) * float64(usual))
			bus.Event(events.Result{Host: h, Task: task, Outcome: o})
		}
		bus.Event(events.StepDone{Task: task, Wall: usual * 3})
	}
	bus.Event(events.StatsReady{Stats: stats})
	if err := r.Close(0, stats, nil, ""); err != nil {
		t.Fatal(err)
	}
	if st, err := os.Stat(dir.Path("x")); err != nil || st.Size() > 60_000 {
		t.Errorf("%v bytes, %v", st.Size(), err)
	} else {
		t.Logf("%d bytes", st.Size())
	}
}

// TestRefusalExplainsMissingToken: without a token, the message says how to set one. With a token, it has the server's reply.
func TestRefusalExplainsMissingToken(t *testing.T) {
	asks := &http.Response{Status: "401 Unauthorized", StatusCode: http.StatusUnauthorized}
	without, with := Server{URL: "https://runs.example.com"}, Server{URL: "https://runs.example.com", TokenFile: "token"}
	if got := without.Refusal(asks, "Log in"); !strings.Contains(got, "https://runs.example.com/account") || !strings.Contains(got, "VOLANT_REPORT_TOKEN_FILE") {
		t.Errorf("without a token: %s", got)
	}
	if got := with.Refusal(asks, "It has expired."); got != "it responded with 401 Unauthorized: It has expired." {
		t.Errorf("with a token: %s", got)
	}
}
