package server_test

import (
	"fmt"
	"html"
	"io"
	"maps"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/web/client"
	"volant/internal/freeport"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/testwait"
)

const basePath = "/tools/volant"

// TestLinksStayUnderBasePath uses a server through a proxy that serves nothing outside the base path.
func TestLinksStayUnderBasePath(t *testing.T) {
	for name, strips := range map[string]bool{"proxy strips the path": true, "proxy keeps the path": false} {
		t.Run(name, func(t *testing.T) { testBasePath(t, strips) })
	}
}

func testBasePath(t *testing.T, strips bool) {
	o := options(t)
	o.Settings.Listen = freeport.Address(t).String()
	var forward http.Handler = &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(&url.URL{Scheme: "http", Host: o.Settings.Listen})
		r.SetXForwarded()
	}}
	if strips {
		forward = http.StripPrefix(basePath, forward)
	}
	proxy := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path+"/", basePath+"/") {
			t.Errorf("%s was requested from %s, want only paths below %s", r.URL, r.Referer(), basePath)
			http.NotFound(w, r)
			return
		}
		forward.ServeHTTP(w, r)
	}))
	proxy.StartTLS()
	defer proxy.Close()
	o.Settings.URL, o.Settings.Proxies = proxy.URL+basePath+"/", make(settings.Networks, 1)
	if err := o.Settings.Proxies[0].UnmarshalText([]byte("127.0.0.1")); err != nil {
		t.Fatal(err)
	}
	o.ManualDirs = []string{writeManual(t, t.TempDir()+"/html")}
	const quoted = `Write <a href="/etc">`
	run, err := sample.Write(o.Dir+"/records", sample.Run{Begun: time.Now().Add(-time.Minute), Hosts: []string{"web1"}, Tasks: []sample.Task{{Name: quoted}}})
	if err != nil {
		t.Fatal(err)
	}
	address, s := started(t, o)
	browser := proxy.Client()
	browser.Jar, _ = cookiejar.New(nil) // never fails
	post := func(path, from string, form url.Values) (*url.URL, string) {
		t.Helper()
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, address+path, strings.NewReader(form.Encode()))
		if err != nil {
			t.Fatal(err)
		}
		r.Header = http.Header{"Content-Type": {formType}, "Accept": {"text/html"}, "Referer": {address + from}, "Origin": {proxy.URL}}
		response, err := browser.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close() //nolint:errcheck // only read
		body, err := io.ReadAll(response.Body)
		if err != nil || response.StatusCode >= http.StatusBadRequest {
			t.Fatalf("POST %s: %s, %v; want success", path, response.Status, err)
		}
		return response.Request.URL, string(body)
	}

	const password = "three blue kettles"
	link, _, err := s.FirstLink(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	at, _ := post(link, link, url.Values{"name": {"ana"}, "password": {password}, "again": {password}})
	if c := browser.Jar.Cookies(at); len(c) != 1 || c[0].Name != "__Secure-volant" {
		t.Errorf("cookies = %v, want __Secure-volant", c)
	}
	if c := browser.Jar.Cookies(at.JoinPath("../other")); len(c) > 0 {
		t.Errorf("another application receives the cookies %v, want none", c)
	}
	post("/logout", "/account", nil)
	at, _ = post("/findings", "/hosts?q=web", nil)
	if at, _ = post("/login", "/login", url.Values{"name": {"ana"}, "password": {password}, "next": {at.Query().Get("next")}}); at.String() != address+"/hosts?q=web" {
		t.Errorf("the login leads to %s, want the page with the form", at)
	}
	if _, page := post("/access/invitations", "/access", url.Values{"name": {"ben"}, "role": {"viewer"}}); !strings.Contains(page, `"`+address+"/invite/") {
		t.Errorf("want an invitation below %s:\n%s", address, page)
	}
	if !testwait.Poll(testwait.Timeout, func() bool { _, page := getBy(t, browser, address+"/runs"); return strings.Contains(page, run) }) {
		t.Fatal("want the run in the list")
	}
	pages := crawl(t, browser, proxy.URL)
	if page := pages[basePath+"/runs/"+run]; !strings.Contains(html.UnescapeString(page), quoted) {
		t.Errorf("want the task name %s unchanged:\n%s", quoted, page)
	}
	if len(pages) < 15 {
		t.Errorf("visited %v, want at least 15 paths", slices.Sorted(maps.Keys(pages)))
	}
	if _, doc := getBy(t, browser, address+"/api/v2/openapi.json"); !strings.Contains(doc, `"servers":[{"url":"`+basePath+`"}]`) {
		t.Errorf("want the base path in the servers of the OpenAPI document")
	}

	_, page := post("/account/tokens", "/account", url.Values{"name": {"CI"}, "scope": {"admin"}})
	c := client.Client{Server: record.Server{URL: "http://" + o.Settings.Listen + basePath, TokenFile: filepath.Join(t.TempDir(), "token")}}
	if err := os.WriteFile(c.TokenFile, []byte(regexp.MustCompile(`volant_[A-Z2-7]{33}`).FindString(page)), 0o600); err != nil {
		t.Fatal(err)
	}
	followed, err := os.Create(filepath.Join(t.TempDir(), "record"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = followed.Close() })
	if err := c.Follow(t.Context(), run, followed); err != nil {
		t.Fatalf("the client got %v, want the record", err)
	}
	if data, err := os.ReadFile(followed.Name()); err != nil || len(data) == 0 {
		t.Errorf("the client reads %d bytes, %v; want the record", len(data), err)
	}
}

// crawl follows every link from the base path, and returns the responses by path. It checks every
// attribute that holds an absolute path, whatever its name.
func crawl(t *testing.T, browser *http.Client, origin string) map[string]string {
	t.Helper()
	attribute := regexp.MustCompile(`\s([a-z-]+)="(/[^"#]*)`)
	pages := map[string]string{}
	for todo := []string{basePath}; len(todo) > 0; todo = todo[1:] {
		path, _, _ := strings.Cut(todo[0], "?")
		if _, seen := pages[path]; seen {
			continue
		}
		status, page := getBy(t, browser, origin+todo[0])
		pages[path] = page
		if status != http.StatusOK {
			t.Errorf("GET %s: status %d, want 200", todo[0], status)
		}
		if !strings.HasPrefix(page, "<!doctype html>") {
			continue
		}
		for _, m := range attribute.FindAllStringSubmatch(page, -1) {
			switch to := html.UnescapeString(m[2]); {
			case m[1] == "value": // such as next, which gets the base path when it is used
			case !strings.HasPrefix(to, basePath+"/"):
				t.Errorf("%s has%s, want a path below %s", path, m[0], basePath)
			case m[1] == "data-live":
				todo = append(todo, to+"?poll")
			case m[1] == "href" || m[1] == "src":
				todo = append(todo, to)
			}
		}
	}
	return pages
}

func TestBasePathInOIDCCallback(t *testing.T) {
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/authorize" {
			fmt.Fprint(w, r.URL.Query().Get("redirect_uri"))
			return
		}
		fmt.Fprintf(w, `{"issuer": "http://%s", "authorization_endpoint": "http://%[1]s/authorize"}`, r.Host)
	}))
	defer provider.Close()
	o := options(t)
	o.Settings.Listen = freeport.Address(t).String()
	o.Settings.URL = "http://" + o.Settings.Listen + basePath
	o.Settings.OIDC = &auth.OIDC{Issuer: provider.URL, ClientID: "volant", Groups: map[string]model.Role{"*": model.Viewer}}
	if _, got := get(t, serving(t, o)+"/oidc/login"); got != o.Settings.URL+"/oidc/callback" {
		t.Errorf("redirect_uri = %q, want the callback below %s", got, o.Settings.URL)
	}
}

func TestBasePathIsNoRoute(t *testing.T) {
	for _, route := range newRouteSite(t).routes() {
		set := settings.Defaults()
		first := strings.Split(route, "/")[1]
		set.URL = "https://example.com/" + first
		if first != "" && set.Check() == nil {
			t.Errorf("url: %s is accepted, want an error; add it to ownPaths in setup/settings/basepath.go", set.URL)
		}
	}
}
