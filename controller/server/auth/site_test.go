package auth_test

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"html"
	"io"
	"log/slog"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"volant/controller/report/record"
	"volant/controller/server/auth"
	"volant/controller/server/cluster"
	"volant/controller/server/model"
	"volant/controller/server/relay"
	"volant/controller/server/setup/projects"
	"volant/controller/server/setup/settings"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
	"volant/controller/server/web/ui"
	"volant/controller/server/work/core"
	"volant/controller/server/work/dispatch"
	"volant/controller/server/work/live"
	"volant/controller/server/work/scheduler"
	"volant/internal/testkit/leaktest"
	"volant/internal/testkit/storetest"
	"volant/wire/session"
)

func TestMain(m *testing.M) { leaktest.Main(m) }

const password = "three blue kettles"

// site is a server with pages and logins, over a database in a file.
type site struct {
	t        *testing.T
	dir      string
	db       *store.DB
	access   *auth.Access
	history  *runindex.History
	hosts    *relay.Hosts
	services *dispatch.Services
	handler  http.Handler
	mux      *http.ServeMux
	realAPI  bool // mux has the API
	url      string
}

func newSite(t *testing.T, o auth.Options) *site {
	t.Helper()
	s := &site{t: t, dir: t.TempDir()}
	var err error
	if s.db, err = storetest.Open(t, filepath.Join(s.dir, "volant.db")); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.db.Close(); err != nil {
			t.Error(err)
		}
	})
	log := slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelError}))
	refreshKey, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	o.RefreshKey = func() (*age.X25519Identity, error) { return refreshKey, nil }
	if s.access, err = auth.New(s.db, log, o); err != nil {
		t.Fatal(err)
	}
	s.access.UseCheapHashes()
	s.history = runindex.New(s.db, record.Dir(filepath.Join(s.dir, "records")))
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	identity, err := session.NewIdentity(key)
	if err != nil {
		t.Fatal(err)
	}
	s.hosts = relay.NewHosts(s.db, log)
	agents := relay.New(relay.Options{Identity: identity, Hosts: s.hosts, Address: "127.0.0.1:1", Log: log})
	set := &settings.Settings{}
	s.services, err = dispatch.NewServices(&core.Env{
		Dir: s.dir, DB: s.db, Cluster: cluster.New(cluster.Config{DB: s.db}), Now: time.Now, History: s.history, Access: s.access, Settings: set, Log: log,
		Projects: projects.New(projects.Config{DB: s.db, Settings: set, Log: log}),
	})
	if err != nil {
		t.Fatal(err)
	}
	schedules := scheduler.New(scheduler.Config{DB: s.db, Now: time.Now, Jobs: s.services.AllJobs})
	p, err := ui.New(ui.Options{Services: s.services, Scheduler: schedules, Relay: agents, History: s.history, Live: live.New(s.history, log), Access: s.access, Log: log})
	if err != nil {
		t.Fatal(err)
	}
	mux := http.NewServeMux()
	p.Register(mux)
	s.mux = mux
	s.handler = s.access.Guard(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.realAPI || !strings.HasPrefix(r.URL.Path, "/api/") {
			mux.ServeHTTP(w, r)
			return
		}
		who := auth.From(r.Context()) // the API answers with who asks
		_, _ = io.WriteString(w, who.Name+" "+string(who.Role)+" "+who.Token)
		if who.Unconfirmed {
			_, _ = io.WriteString(w, " unconfirmed")
		}
	}))
	server := httptest.NewServer(s.handler)
	t.Cleanup(server.Close)
	s.url = server.URL
	return s
}

// browser is an HTTP client that keeps cookies and follows no redirect.
type browser struct {
	t      *testing.T
	url    string
	client *http.Client
}

func (s *site) browser() *browser { return newBrowser(s.t, s.url) }

func newBrowser(t *testing.T, to string) *browser {
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	tr := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}} //nolint:gosec // a server of this test
	t.Cleanup(tr.CloseIdleConnections)
	return &browser{t: t, url: to, client: &http.Client{Jar: jar, Transport: tr, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}}
}

// answer is a response. Location is the target of a redirect.
type answer struct {
	*http.Response
	Body, Location string
}

func (b *browser) do(method, path string, form url.Values, header ...string) answer {
	b.t.Helper()
	r, err := http.NewRequestWithContext(b.t.Context(), method, b.url+path, strings.NewReader(form.Encode()))
	if err != nil {
		b.t.Fatal(err)
	}
	r.Header.Set("Accept", "text/html,application/xhtml+xml")
	r.Header.Set("User-Agent", "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0")
	if method != http.MethodGet {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		r.Header.Set("Origin", b.url)
		r.Header.Set("Sec-Fetch-Site", "same-origin")
	}
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	resp, err := b.client.Do(r)
	if err != nil {
		b.t.Fatal(err)
	}
	defer resp.Body.Close() //nolint:errcheck // only read
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		b.t.Fatal(err)
	}
	return answer{resp, string(body), resp.Header.Get("Location")}
}

func (b *browser) get(path string) answer { b.t.Helper(); return b.do(http.MethodGet, path, nil) }

func (b *browser) post(path string, fields ...string) answer {
	b.t.Helper()
	form := url.Values{}
	for i := 0; i < len(fields); i += 2 {
		form.Set(fields[i], fields[i+1])
	}
	return b.do(http.MethodPost, path, form)
}

// want checks the status of a response, and that its body contains all the given texts.
func (a answer) want(t *testing.T, status int, texts ...string) answer {
	t.Helper()
	_, shown, ok := strings.Cut(a.Body, "<main")
	if !ok {
		shown = a.Body
	}
	if a.StatusCode != status {
		t.Errorf("%s %s: status %d, want %d\n%s", a.Request.Method, a.Request.URL.Path, a.StatusCode, status, shown)
	}
	for _, text := range texts {
		if !strings.Contains(a.Body+a.Location, text) {
			t.Errorf("%s %s has no %q:\n%s", a.Request.Method, a.Request.URL.Path, text, shown)
		}
	}
	return a
}

var secretInput = regexp.MustCompile(`<input class="secret mono" readonly value="([^"]+)"`)

// secret is what a page shows once: a token or a link, without the server's address.
func (a answer) secret(t *testing.T) string {
	t.Helper()
	m := secretInput.FindStringSubmatch(a.Body)
	if m == nil {
		t.Fatalf("no secret in:\n%s", a.Body)
	}
	text := html.UnescapeString(m[1])
	if u, err := url.Parse(text); err == nil && u.Host != "" {
		return u.Path
	}
	return text
}

// first makes the first administrator, ana, and logs her in.
func (s *site) first() *browser {
	s.t.Helper()
	path, _, err := s.access.FirstLink(s.t.Context())
	if err != nil || path == "" {
		s.t.Fatalf("first link: %q, %v", path, err)
	}
	b := s.browser()
	b.post(path, "name", "Ana", "password", password, "again", password).want(s.t, http.StatusSeeOther)
	return b
}

// add invites a user and logs that user in.
func (s *site) add(admin *browser, name string, role model.Role) *browser {
	s.t.Helper()
	path := admin.post("/access/invitations", "name", name, "role", string(role)).want(s.t, http.StatusCreated).secret(s.t)
	b := s.browser()
	b.get(path).want(s.t, http.StatusOK, name)
	b.post(path, "password", password, "again", password).want(s.t, http.StatusSeeOther)
	return b
}

func (s *site) logged(action string) []model.AuditEntry {
	s.t.Helper()
	list, err := s.access.Entries(context.WithoutCancel(s.t.Context()), model.AuditQuery{Action: action})
	if err != nil {
		s.t.Fatal(err)
	}
	return list
}
