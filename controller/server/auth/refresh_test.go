package auth_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
)

// refreshSite has the operator ben, who has logged in with OIDC and has a token.
type refreshSite struct {
	*site
	p     *provider
	ben   *browser
	token string
}

func newRefreshSite(t *testing.T, offline bool) *refreshSite {
	p, s := newOIDCSite(t, auth.Options{}, func(o *auth.OIDC) { o.Groups["all"] = model.Viewer })
	p.offline = offline
	s.first()
	r := &refreshSite{site: s, p: p, ben: s.browser()}
	r.login()
	r.token = r.ben.post("/account/tokens", "name", "laptop", "scope", "admin", "days", "90").secret(t)
	return r
}

func (s *refreshSite) login() {
	s.t.Helper()
	s.p.as(s.ben, "1", "ben", nil).want(s.t, http.StatusSeeOther)
}

// refresh runs a pass in which ben is due.
func (s *refreshSite) refresh() error {
	return s.access.RefreshOIDC(s.t.Context(), time.Now().Add(auth.OIDCRefresh))
}

// pass makes the provider's last confirmation older.
func (s *refreshSite) pass(d time.Duration) {
	storetest.Exec(s.t, s.db, "UPDATE people SET verified = verified - $1", d.Milliseconds())
	if err := s.access.Confirm(s.t.Context(), "ben"); err != nil { // empties the cache of logins
		s.t.Fatal(err)
	}
}

func (s *refreshSite) wantToken(status int, text string) {
	s.t.Helper()
	s.browser().bearer(s.token, "GET", "/api/v2/me").want(s.t, status, text)
}

func TestRefreshFollowsTheProvider(t *testing.T) {
	s := newRefreshSite(t, true)
	refresh := func() {
		t.Helper()
		if err := s.refresh(); err != nil {
			t.Fatal(err)
		}
	}
	if stored := storetest.Value[string](t, s.db, "SELECT refresh_token FROM people WHERE name = 'ben'"); stored == "" || strings.Contains(stored, s.p.refreshToken) {
		t.Errorf("the stored refresh token is %q, want an encrypted one", stored)
	}
	for range 3 { // a token for CI needs no further login, although each refresh token works once
		s.pass(23 * time.Hour)
		refresh()
		s.wantToken(http.StatusOK, "ben operator")
	}

	used := s.p.refreshToken
	if err := s.access.RefreshOIDC(t.Context(), time.Now()); err != nil || s.p.refreshToken != used {
		t.Errorf("another server has refreshed the user again at once: %v", err)
	}

	s.p.refreshToken = "" // the provider has removed ben
	refresh()
	s.wantToken(http.StatusUnauthorized, "is suspended")
	s.ben.get("/account").want(t, http.StatusSeeOther, "/login")
	s.login() // or the refresh token had only expired
	s.wantToken(http.StatusOK, "ben operator")

	delete(s.p.claims, "groups")
	s.p.info = map[string]any{"sub": "1"}
	refresh()
	s.wantToken(http.StatusUnauthorized, "is suspended")
	s.login()

	s.p.claims["groups"] = []string{"all"}
	refresh()
	s.wantToken(http.StatusOK, "ben viewer")
	s.p.claims["groups"] = []string{"other"}
	refresh()
	s.wantToken(http.StatusUnauthorized, "was deleted")
}

func TestOutageOfTheProviderKeepsTokensForADay(t *testing.T) {
	s := newRefreshSite(t, true)
	s.p.down = true
	s.pass(23 * time.Hour)
	if s.refresh() == nil {
		t.Error("expected the outage to be reported")
	}
	s.wantToken(http.StatusOK, "ben")
	s.pass(time.Hour)
	s.wantToken(http.StatusUnauthorized, "is suspended")
	s.p.down = false
	if err := s.refresh(); err != nil {
		t.Fatal(err)
	}
	s.wantToken(http.StatusOK, "ben")
}

func TestTokensNeedADailyLoginWithoutRefreshTokens(t *testing.T) {
	s := newRefreshSite(t, false)
	s.p.as(s.ben, "1", "ben", map[string]any{"groups": []string{"leads"}}).want(t, http.StatusSeeOther)
	link := s.ben.post("/access/invitations", "name", "eve", "role", "administrator").secret(t)
	s.pass(24 * time.Hour)
	s.wantToken(http.StatusUnauthorized, "is suspended")
	s.browser().get(link).want(t, http.StatusNotFound)
	s.login()
	s.wantToken(http.StatusOK, "ben")
}

func TestLoginIsRepeatedWithoutADeniedOfflineScope(t *testing.T) {
	for _, code := range []string{"invalid_scope", "not_allowed"} {
		p, s := newOIDCSite(t, auth.Options{}, func(*auth.OIDC) {})
		p.offline, p.denyOffline = true, code
		ben := s.browser()
		again := p.as(ben, "1", "ben", nil).want(t, http.StatusSeeOther, p.server.URL)
		ben.get(p.sent(ben, again.Location)).want(t, http.StatusSeeOther).wantLocation(t, "/")
		ben.get("/account").want(t, http.StatusOK, "ben")
	}
}
