package server_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/internal/freeport"
	"volant/internal/testkit/storetest"
)

const formType = "application/x-www-form-urlencoded"

// routeSite is a server with all routes, and a session and a 7-day token of its administrator.
type routeSite struct {
	t       *testing.T
	address string
	session *http.Client
	token   string
}

func newRouteSite(t *testing.T) *routeSite {
	t.Helper()
	o := options(t)
	o.Settings.Relay.Listen, o.Settings.Relay.Address = freeport.Address(t).String(), "127.0.0.1:1"
	address, server := started(t, o)
	s := &routeSite{t: t, address: address, session: administrator(t, address, server)}
	s.session.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	_, page := s.send("POST /account/tokens", "name=CI&scope=admin&days=7", "Content-Type", formType)
	s.token = regexp.MustCompile(`volant_[A-Z2-7]{33}`).FindString(page)
	return s
}

// send makes a request with the session, unless the headers have a token.
func (s *routeSite) send(route, body string, headers ...string) (status int, text string) {
	s.t.Helper()
	method, path, _ := strings.Cut(route, " ")
	r, err := http.NewRequestWithContext(s.t.Context(), method, s.address+path, strings.NewReader(body))
	if err != nil {
		s.t.Fatal(err)
	}
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	client := *s.session
	if r.Header.Get("Authorization") != "" {
		client.Jar = nil
	}
	response, err := client.Do(r)
	if err != nil {
		s.t.Fatal(err)
	}
	b, err := io.ReadAll(response.Body)
	if err := errors.Join(err, response.Body.Close()); err != nil {
		s.t.Fatal(err)
	}
	if cookies := response.Cookies(); len(cookies) > 0 {
		s.t.Errorf("%s sets the cookies %v, want none", route, cookies)
	}
	return response.StatusCode, string(b)
}

// routes returns the routes in the source of the pages and in the OpenAPI document, with
// values for their wildcards.
func (s *routeSite) routes() (all []string) {
	s.t.Helper()
	files, _ := filepath.Glob("web/ui/*.go") // the pattern is valid
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			s.t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(`\.Handle(?:Func)?\("([A-Z]+ /[^"]*)"`).FindAllSubmatch(source, -1) {
			all = append(all, string(m[1]))
		}
	}
	var api struct{ Paths map[string]map[string]any }
	if _, text := s.send("GET /api/v2/openapi.json", ""); json.Unmarshal([]byte(text), &api) != nil || len(api.Paths) == 0 || len(all) == 0 {
		s.t.Fatalf("found %d pages and the API %.200s", len(all), text)
	}
	for path, methods := range api.Paths {
		for method := range methods {
			all = append(all, strings.ToUpper(method)+" "+path)
		}
	}
	for _, action := range []string{"role", "remove", "restored", "confirm"} {
		all = append(all, "POST /access/people/ana/"+action)
	}
	named := strings.NewReplacer("{$}", "", "{name}", "ana", "{action}", "password")
	for i, route := range all {
		all[i] = regexp.MustCompile(`\{.*?\}`).ReplaceAllString(named.Replace(route), "99")
	}
	return slices.DeleteFunc(all, func(route string) bool {
		return strings.Contains(route, "/live") || strings.HasSuffix(route, "/events")
	}) // streams
}

// TestTokenObtainsNoCredential sends an administrator's token to every route.
func TestTokenObtainsNoCredential(t *testing.T) {
	s := newRouteSite(t)
	refused := []string{
		"GET /account", "POST /logout", "POST /account/password", "POST /account/oidc", "POST /account/tokens", "POST /account/tokens/99/remove",
		"POST /account/sessions/99/end", "POST /access/invitations", "POST /access/people/ana/password", "POST /access/people/ana/role",
		"POST /access/people/ana/restored", "POST /access/people/ana/confirm",
		"GET /api/v2/account/tokens", "POST /api/v2/account/tokens", "GET /api/v2/account/tokens/99", "DELETE /api/v2/account/tokens/99",
		"GET /api/v2/account/sessions", "DELETE /api/v2/account/sessions", "GET /api/v2/account/sessions/99", "DELETE /api/v2/account/sessions/99",
		"PUT /api/v2/account/password", "PATCH /api/v2/users/99", "POST /api/v2/users/99/confirm", "POST /api/v2/users/99/restore", "POST /api/v2/users/99/password-reset",
		// Routes that do not exist, and other spellings.
		"POST /new", "PUT /access/new", "POST /api/v2/tokens", "POST /%61ccess/invitations", "POST /access/people/ana/%70assword",
	}
	const fields = "name=eve&role=administrator&scope=admin&days=0&old=three+blue+kettles&password=four+green+kettles&again=four+green+kettles"
	const logOut = "DELETE /api/v2/account/current-token" // the other routes need the token
	routes := slices.DeleteFunc(s.routes(), func(route string) bool { return route == logOut })
	for _, route := range slices.Concat(routes, refused, []string{logOut}) {
		status, text := s.send(route, fields, "Authorization", "Bearer "+s.token, "Content-Type", formType)
		if got, want := status == http.StatusForbidden && strings.Contains(text, "cannot be done with a token"), slices.Contains(refused, route); got != want {
			t.Errorf("%s: refused for tokens = %v (status %d), want %v; see rules in auth/guard.go", route, got, status, want)
		}
		if secret := regexp.MustCompile(`(/invite/|/first/|/enrol/|volant_)[A-Z2-7]{26}`).FindString(text); secret != "" {
			t.Errorf("%s returns the credential %s", route, secret)
		}
	}
}

// TestVersion1NamesItsSuccessor expects the same advice for every caller, whatever its rights.
func TestVersion1NamesItsSuccessor(t *testing.T) {
	s := newRouteSite(t)
	for _, token := range []string{s.token, s.newToken("name=plan&scope=plan"), s.newToken("name=read&scope=read"), "none"} {
		for _, route := range []string{"GET /api/v1/jobs", "POST /api/v1/jobs/infra/site/runs", "GET /api/v1/runs/1/record?follow=true"} {
			status, text := s.send(route, "", "Authorization", "Bearer "+token)
			var problem struct{ Detail string }
			check(t, json.Unmarshal([]byte(text), &problem))
			if status != http.StatusGone || !strings.Contains(problem.Detail, "Upgrade the volant client") || !strings.Contains(problem.Detail, "/api/v2") {
				t.Errorf("%s: expected status 410 and the advice to upgrade, got %d: %s", route, status, text)
			}
		}
	}
}

func TestEnrollmentLinkEndsWithToken(t *testing.T) {
	s := newRouteSite(t)
	withToken := []string{"Authorization", "Bearer " + s.token, "Content-Type", "application/json"}
	var link struct {
		ID      int64
		Expires time.Time `json:"expires_at"`
	}
	for range 2 {
		status, text := s.send("POST /api/v2/enrollments", `{"max_hosts": 1, "days": 399}`, withToken...)
		if err := json.Unmarshal([]byte(text), &link); err != nil || status != http.StatusCreated || time.Until(link.Expires) > 8*24*time.Hour {
			t.Fatalf("status %d, %s; want a link that expires with the token", status, text)
		}
	}
	wantLinks := func(want int) {
		t.Helper()
		if _, text := s.send("GET /api/v2/enrollments", ""); strings.Count(text, `"token":"CI"`) != want {
			t.Errorf("links: %s, want %d", text, want)
		}
	}
	wantLinks(2)
	s.send(fmt.Sprint("DELETE /api/v2/enrollments/", link.ID), "", withToken...)
	wantLinks(1)
	s.send("POST /account/tokens/1/remove", "")
	s.send("POST /account/tokens", "name=CI&scope=admin&days=7", "Content-Type", formType)
	wantLinks(0)
}

func TestAPICreatesLinkWithOptions(t *testing.T) {
	s := newRouteSite(t)
	for options, want := range map[string]int{
		`"names":["web-*"],"ephemeral_seconds":60`: http.StatusCreated, `"replace":"web1"`: http.StatusCreated,
		`"jobs":["none"]`: http.StatusUnprocessableEntity, `"ephemeral_seconds":1`: http.StatusUnprocessableEntity, `"require_proof":true`: http.StatusUnprocessableEntity,
	} {
		status, _ := s.send("POST /api/v2/enrollments", `{"max_hosts": 1, "days": 1, `+options+"}", "Content-Type", "application/json")
		if _, list := s.send("GET /api/v2/enrollments", ""); status != want || strings.Contains(list, options) != (want == http.StatusCreated) {
			t.Errorf("%s: expected status %d, got %d and the links %s", options, want, status, list)
		}
	}
}

func TestPageAndAPISetGroupsAndVariables(t *testing.T) {
	s := newTeamSite(t)
	storetest.Exec(t, s.db, `INSERT INTO callers (agent, name, host_groups, enrolment, made, seen, address, release, system, account)
		VALUES ('AAAA', 'web1', '[]', 0, 0, 0, '', '', '', '')`)
	const host, jsonType = "/api/v2/enrolled-hosts/web1", "application/json"
	for _, c := range []struct {
		route, kind, body string
		status            int
		has               string
	}{
		{"POST /access/callers/web1", formType, "groups=b,+a&variables=zone%3Da%0D%0Arack%3D7", http.StatusOK, `"variables":{"rack":"7","zone":"a"}`},
		{"POST /access/callers/web1", formType, "groups=c&variables=ansible_host%3Da", http.StatusUnprocessableEntity, `"groups":["a","b"]`},
		{"PUT " + host + "/groups", jsonType, `{"groups": ["c"]}`, http.StatusNoContent, `"groups":["c"]`},
		{"PUT " + host + "/variables", jsonType, `{"variables": {"id": 9007199254740993}}`, http.StatusNoContent, `"variables":{"id":9007199254740993}`},
		{"PUT " + host + "/variables", jsonType, `{"variables": {"groups": 1}}`, http.StatusUnprocessableEntity, `"variables":{"id":9007199254740993}`},
	} {
		status, _ := s.send(c.route, c.body, "Content-Type", c.kind)
		if _, got := s.send("GET "+host, ""); status != c.status || !strings.Contains(got, c.has) {
			t.Errorf("%s %s: expected status %d and %s, got %d and %s", c.route, c.body, c.status, c.has, status, got)
		}
	}
}

// TestBadBodyChangesNothing sends bodies that are too long or malformed to every route that writes.
func TestBadBodyChangesNothing(t *testing.T) {
	s := newRouteSite(t)
	if status, _ := s.send("POST /pause", "hold=1&reason=upgrade", "Content-Type", formType); status != http.StatusSeeOther {
		t.Fatalf("pausing: status %d", status)
	}
	_, before := s.send("GET /api/v2/audit-log", "")
	type body struct {
		kind, text string
		want       int
	}
	forms := []body{
		{formType, "hold=1&reason=" + strings.Repeat("x", 70<<10), http.StatusRequestEntityTooLarge},
		{formType, "hold=%zz", http.StatusBadRequest},
		{formType, "reason=a;hold=1", http.StatusBadRequest},
		{formType, `{"hold": "a=b"}`, http.StatusBadRequest},
		{"application/json", `{"hold": true}`, http.StatusBadRequest},
		{"multipart/form-data; boundary=x", "--x--", http.StatusBadRequest},
		{"", "hold=1", http.StatusBadRequest},
	}
	documents := []body{
		{"application/json", `{"reason": "` + strings.Repeat("x", 1<<20) + `"}`, http.StatusRequestEntityTooLarge},
		{"application/json", `{"reason": "x"`, http.StatusBadRequest},
		{"application/json", `{}{}`, http.StatusBadRequest},
	}
	for _, route := range s.routes() {
		bodies := forms
		switch {
		case regexp.MustCompile(`^GET |/hooks/|/api/v1/(records|facts)/`).MatchString(route): // these take other data
			continue
		case strings.Contains(route, "/api/"):
			bodies = documents
		case route == "POST /runs/99/again", route == "POST /jobs", route == "POST /jobs/99/99/hosts", route == "POST /jobs/99/99/remediate": // they have a higher limit
			bodies = append([]body{{formType, strings.Repeat("on=1&", 4<<20/5+1), http.StatusRequestEntityTooLarge}}, forms[1:]...)
		}
		for _, b := range bodies {
			if status, _ := s.send(route, b.text, "Content-Type", b.kind); status != b.want {
				t.Errorf("%s with %.30q as %q: status %d, want %d", route, b.text, b.kind, status, b.want)
			}
		}
	}
	for route, text := range map[string]string{"POST /pause": "hodl=1&reason=x", "POST /pause?hold=1": ""} {
		if status, _ := s.send(route, text, "Content-Type", formType); status != http.StatusBadRequest {
			t.Errorf("%s with %q: status %d, want 400", route, text, status)
		}
	}
	if _, after := s.send("GET /api/v2/audit-log", ""); after != before {
		t.Errorf("the audit log has changed to %s", after)
	}
}
