package auth_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"volant/controller/server/auth"
	"volant/controller/server/model"
)

// bearer sends a request with a token.
func (b *browser) bearer(token, method, path string) answer {
	b.t.Helper()
	program := newBrowser(b.t, b.url)
	return program.do(method, path, nil, "Authorization", "Bearer "+token, "Accept", "*/*", "Origin", "", "Sec-Fetch-Site", "")
}

// TestPathsRequireTheirRoles requests each kind of path in each role.
func TestPathsRequireTheirRoles(t *testing.T) {
	s := newSite(t, auth.Options{})
	admin := s.first()
	operator, viewer, nobody := s.add(admin, "ops", model.Operator), s.add(admin, "vera", model.Viewer), s.browser()
	const yes, no, login = http.StatusOK, http.StatusForbidden, http.StatusSeeOther
	token := func(b *browser, scope string) string {
		return b.post("/account/tokens", "name", scope, "scope", scope, "days", "30").want(t, http.StatusCreated).secret(t)
	}
	full, reads, reports, weak := token(admin, "admin"), token(admin, "read"), token(operator, "report"), token(operator, "admin")
	for _, c := range []struct {
		method, path                                   string
		nobody, viewer, operator, admin                int
		fullToken, readToken, reportToken, weakerToken int
	}{
		{"GET", "/", login, yes, yes, yes, yes, yes, no, yes},
		{"GET", "/runs", login, yes, yes, yes, yes, yes, no, yes},
		{"GET", "/api/v2/runs", 401, yes, yes, yes, yes, yes, no, yes},
		{"POST", "/api/v2/jobs", 401, no, yes, yes, yes, no, no, yes},
		{"DELETE", "/api/v2/jobs/1", 401, no, yes, yes, yes, no, no, yes},
		{"POST", "/api/v1/records/20260101-000000-abcd", 401, no, yes, yes, yes, no, yes, yes},
		{"POST", "/api/v1/facts/ab", 401, no, yes, yes, yes, no, yes, yes},
		{"POST", "/api/v1/recordsX", 401, no, yes, yes, no, no, no, no},
		{"GET", "/api/v2/users", 401, no, no, yes, yes, no, no, no},
		{"GET", "/api/v2/audit-log", 401, no, no, yes, yes, no, no, no},
		{"GET", "/api/v2/%61udit-log", 401, no, no, yes, yes, no, no, no},
		{"GET", "/account", login, yes, yes, yes, no, no, no, no},
		{"GET", "/access", login, no, no, yes, yes, no, no, no},
		{"GET", "/%61ccess", login, no, no, yes, yes, no, no, no},
		{"GET", "/access/log", login, no, no, yes, yes, no, no, no},
		{"GET", "/access/log.csv", login, no, no, yes, yes, no, no, no},
		{"GET", "/access/people/ana", login, no, no, yes, yes, no, no, no},
		{"GET", "/static%2f..%2faccess", login, 404, 404, 404, 404, 404, no, 404},
	} {
		for who, b := range map[string]struct {
			*browser
			want int
		}{"nobody": {nobody, c.nobody}, "viewer": {viewer, c.viewer}, "operator": {operator, c.operator}, "administrator": {admin, c.admin}} {
			if got := b.do(c.method, c.path, nil); got.StatusCode != b.want {
				t.Errorf("%s %s as %s: status %d, want %d", c.method, c.path, who, got.StatusCode, b.want)
			}
		}
		for which, p := range map[string]struct {
			token string
			want  int
		}{"admin": {full, c.fullToken}, "read": {reads, c.readToken}, "report": {reports, c.reportToken}, "an operator's admin": {weak, c.weakerToken}} {
			if got := nobody.bearer(p.token, c.method, c.path); got.StatusCode != p.want {
				t.Errorf("%s %s with %s token: status %d, want %d", c.method, c.path, which, got.StatusCode, p.want)
			}
		}
	}
	viewer.post("/account/tokens", "name", "x", "scope", "report", "days", "30").want(t, http.StatusUnprocessableEntity, "does not allow")
	operator.post("/account/tokens", "name", "x", "scope", "read", "days", "0").want(t, http.StatusUnprocessableEntity, "Only administrators")

	// A new role applies at once, also to tokens.
	admin.post("/access/people/ops/role", "role", "viewer", "reason", "holidays").want(t, http.StatusSeeOther)
	operator.do("POST", "/api/v2/jobs", nil).want(t, no)
	nobody.bearer(weak, "POST", "/api/v2/jobs").want(t, no, "has the role viewer")
	nobody.bearer(reports, "POST", "/api/v1/records/x").want(t, no)
}

func TestRefusalTellsAMemberAboutTeams(t *testing.T) {
	s := newSite(t, auth.Options{})
	member := s.add(s.first(), "max", model.Member)
	member.do("POST", "/api/v2/jobs", nil).want(t, http.StatusForbidden, "a right of one of your teams")
}

func TestProgramsAreToldWhy(t *testing.T) {
	s := newSite(t, auth.Options{})
	admin := s.first()
	token := admin.post("/account/tokens", "name", "CI", "scope", "read", "days", "30").secret(t)
	if !regexp.MustCompile(`^volant_[A-Z2-7]{33}$`).MatchString(token) {
		t.Errorf("a token is %q", token)
	}
	page := admin.get("/account").want(t, http.StatusOK, "CI")
	if strings.Contains(page.Body, token) {
		t.Error("a token is shown again")
	}
	typo := "volant_" + strings.Repeat("A", 33)
	for header, why := range map[string]string{"": "Log in, or send a token", "Bearer " + typo: "Invalid token", "Basic YTpi": "Invalid token", "Bearer": "Invalid token"} {
		got := s.browser().do("GET", "/api/v2/runs", nil, "Authorization", header, "Accept", "application/json").want(t, http.StatusUnauthorized, why)
		var said struct {
			Title, Detail string
			Status        int
		}
		if err := json.Unmarshal([]byte(got.Body), &said); err != nil || said.Status != http.StatusUnauthorized || said.Title != "Unauthorized" || said.Detail == "" ||
			got.Header.Get("Content-Type") != "application/problem+json" || got.Header.Get("WWW-Authenticate") == "" {
			t.Errorf("%q: %v %s", header, got.Header, got.Body)
		}
	}
	admin.post("/account/tokens", "name", "CI", "scope", "read", "days", "30").want(t, http.StatusUnprocessableEntity, "already have a token with this name")
}

// TestCrossSiteFormsAreRefused sends forms from pages of other sites.
func TestCrossSiteFormsAreRefused(t *testing.T) {
	s := newSite(t, auth.Options{})
	admin := s.first()
	form := url.Values{"name": {"eve"}, "role": {"administrator"}}
	admin.do("POST", "/access/invitations", form, "Sec-Fetch-Site", "cross-site").want(t, http.StatusForbidden, "Cross-site")
	admin.do("POST", "/access/invitations", form, "Sec-Fetch-Site", "", "Origin", "https://evil.example").want(t, http.StatusForbidden, "Cross-site")
	s.browser().do("POST", "/login", url.Values{"name": {"ana"}, "password": {password}}, "Sec-Fetch-Site", "cross-site").want(t, http.StatusForbidden)
	if list, err := s.access.DB.Invitations(t.Context()); err != nil || len(list) > 0 {
		t.Errorf("there are invitations: %+v, %v", list, err)
	}
}

func TestLoginSetsNewSessionCookie(t *testing.T) {
	s := newSite(t, auth.Options{})
	s.first()
	encrypted := httptest.NewTLSServer(s.handler)
	defer encrypted.Close()
	for to, want := range map[string]string{s.url: "volant", encrypted.URL: "__Host-volant"} {
		b := newBrowser(t, to)
		// A session that was planted before the login must not be valid after it.
		known := http.Cookie{Name: want, Value: "fixed"}
		got := b.do("POST", "/login", url.Values{"name": {"ana"}, "password": {password}}, "Cookie", known.String()).want(t, http.StatusSeeOther)
		cookies := got.Cookies()
		c := cookies[len(cookies)-1]
		if c.Name != want || c.Secure != (want != "volant") || !c.HttpOnly || c.SameSite != http.SameSiteLaxMode || c.Path != "/" || c.Domain != "" || c.Value == "fixed" || len(c.Value) < 32 {
			t.Errorf("%s: cookie %+v", to, c)
		}
		b.get("/").want(t, http.StatusOK)
		newBrowser(t, to).do("GET", "/", nil, "Cookie", known.String()).want(t, http.StatusSeeOther)
		// A new login ends the previous session.
		first := http.Cookie{Name: c.Name, Value: c.Value}
		b.post("/login", "name", "ana", "password", password).want(t, http.StatusSeeOther)
		newBrowser(t, to).do("GET", "/", nil, "Cookie", first.String()).want(t, http.StatusSeeOther)
	}
}

func TestSessionsCanBeListedAndEnded(t *testing.T) {
	s := newSite(t, auth.Options{})
	here := s.first()
	there, third := s.browser(), s.browser()
	for _, b := range []*browser{there, third} {
		b.post("/login", "name", "ana", "password", password).want(t, http.StatusSeeOther)
	}
	page := here.get("/account").want(t, http.StatusOK, "Firefox on Linux", "127.0.0.1", "Current session")
	one := regexp.MustCompile(`/account/sessions/([1-9]\d*)/end`).FindString(page.Body)
	here.post(one).want(t, http.StatusSeeOther)
	if a, b := there.get("/").StatusCode, third.get("/").StatusCode; a+b != http.StatusOK+http.StatusSeeOther {
		t.Errorf("after one session was ended the others give %d and %d", a, b)
	}
	here.post("/account/sessions/0/end").want(t, http.StatusSeeOther)
	there.get("/").want(t, http.StatusSeeOther)
	third.get("/").want(t, http.StatusSeeOther)
	here.get("/account?done=sessions").want(t, http.StatusOK, "other sessions have ended")
}

// TestOnlyConfiguredProxyIsTrusted expects forwarded client addresses to be trusted only from a configured proxy.
func TestOnlyConfiguredProxyIsTrusted(t *testing.T) {
	for proxy, want := range map[string]string{"127.0.0.1": "198.51.100.7", "10.0.0.1": "127.0.0.1"} {
		s := newSite(t, auth.Options{Proxies: func(a netip.Addr) bool { return a.String() == proxy }})
		s.first()
		got := s.browser().do("POST", "/login", url.Values{"name": {"ana"}, "password": {password}},
			"X-Forwarded-For", "203.0.113.9, 198.51.100.7", "X-Forwarded-Proto", "https").want(t, http.StatusSeeOther)
		if e := s.logged("login")[0]; e.Address != want {
			t.Errorf("proxy %s: a login from %q, want %q", proxy, e.Address, want)
		}
		if secure := got.Cookies()[0].Secure; secure != (want != "127.0.0.1") {
			t.Errorf("proxy %s: secure cookie: %v", proxy, secure)
		}
	}
}
