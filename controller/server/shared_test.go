package server_test

import (
	"errors"
	"io"
	"net/http"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"volant/controller/server"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
)

// pair is two servers on one database, and a browser whose cookies reach both.
type pair struct {
	t    *testing.T
	a, b string // addresses
	dir  string // of a
	ana  *http.Client
}

func newPair(t *testing.T, database string) *pair {
	t.Helper()
	p, key := &pair{t: t}, filepath.Join(t.TempDir(), "seal.key")
	var s *server.Server
	for _, address := range []*string{&p.b, &p.a} {
		o := options(t)
		o.Settings.Database, o.Settings.SealKey, p.dir = database, key, o.Dir
		*address, s = started(t, o)
	}
	p.ana = administrator(t, p.b, s) // with the link of the other server
	return p
}

func (p *pair) post(address string, form url.Values) string {
	p.t.Helper()
	r, err := p.ana.PostForm(address, form)
	if err != nil {
		p.t.Fatal(err)
	}
	body, err := io.ReadAll(r.Body)
	if err = errors.Join(err, r.Body.Close()); err != nil {
		p.t.Fatal(err)
	}
	return string(body)
}

// shows waits until a page has a status and a text.
func (p *pair) shows(address string, want int, text string, headers ...string) string {
	p.t.Helper()
	var status int
	var body string
	if !testwait.Poll(testwait.Timeout, func() bool {
		status, body = getBy(p.t, p.ana, address, append(headers, "Accept", "text/html, application/json")...)
		return status == want && strings.Contains(body, text)
	}) {
		p.t.Fatalf("%s: status %d, want %d and %q:\n%s", address, status, want, text, body)
	}
	return body
}

func (p *pair) token() string {
	page := p.post(p.a+"/account/tokens", url.Values{"name": {"CI"}, "scope": {"read"}, "days": {"7"}})
	return "Bearer " + regexp.MustCompile(`volant_\w{30,}`).FindString(page)
}

func TestLoginsOnTwoServers(t *testing.T) {
	t.Parallel()
	p := newPair(t, storetest.URL(t))
	token := p.token()
	p.shows(p.b+"/api/v2/runs", http.StatusOK, "", "Authorization", token)
	p.post(p.a+"/account/tokens/1/remove", nil)
	if status, _ := get(t, p.b+"/api/v2/runs", "Authorization", token); status != http.StatusUnauthorized {
		t.Errorf("a token that was removed on the other server: status %d", status)
	}
	for i := range 11 {
		page := p.post([]string{p.a, p.b}[i%2]+"/login", url.Values{"name": {"ben"}, "password": {"a guess"}})
		if strings.Contains(page, "Too many attempts") != (i == 10) {
			t.Errorf("attempt %d:\n%s", i+1, page)
		}
	}
}

func TestPagesOnTwoServers(t *testing.T) {
	t.Parallel()
	pg := storetest.Start(t)
	p := newPair(t, pg.Database(t))
	token := p.token()
	p.shows(p.b+"/", http.StatusOK, "") // it is cached now
	id, err := sample.Write(p.dir+"/records", sample.Run{Hosts: []string{"web1"}, Tasks: []sample.Task{{Name: "Configure"}}})
	if err != nil {
		t.Fatal(err)
	}
	p.shows(p.b+"/", http.StatusOK, "infra/site.yml")
	p.shows(p.b+"/runs/"+id+"/log", http.StatusOK, "Configure")
	for page, operation := range map[string]string{"": "", "/text": "/output", "/tasks/1": "/tasks/1/results", "/hosts/web1": "/hosts/web1/results"} {
		p.shows(p.b+"/runs/"+id+page, http.StatusOK, "Configure")
		p.shows(p.b+"/api/v2/runs/"+id+operation, http.StatusOK, "")
	}
	for _, path := range []string{"/search?q=%00%ffabc", "/search?q=CONFIG", "/runs?who=%00&host=%ff&q=%25", "/hosts?q=WEB", "/access", "/jobs", "/notices"} {
		p.shows(p.b+path, http.StatusOK, "")
	}
	if log := pg.Log(); strings.Contains(log, "ERROR") {
		t.Errorf("PostgreSQL refused a statement:\n%s", log)
	}

	pg.Stop(t)
	const banner = "The database is unavailable"
	for path, status := range map[string]int{"/healthz": 503, "/runs": 503, "/jobs": 503, "/api/v2/runs": 503, "/runs/" + id: 200} {
		if body := p.shows(p.b+path, status, banner); strings.Contains(body, pg.Password) {
			t.Errorf("%s shows the password", path)
		}
	}
	p.shows(p.b+"/metrics", http.StatusOK, "volant_server_database_up 0", "Authorization", token) // which this server has never seen
	pg.Resume(t)
	p.shows(p.b+"/metrics", http.StatusOK, "volant_server_database_up 1")
	if strings.Contains(p.shows(p.b+"/runs", http.StatusOK, id), banner) {
		t.Error("the banner stays")
	}
}
