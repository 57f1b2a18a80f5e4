package auth_test

import (
	"net/http"
	"strings"
	"testing"

	"volant/controller/server/auth"
	"volant/internal/testkit/storetest"
)

const earlierIssuer = "https://sso.example.com/auth"

// siteWithEarlierAccounts has the users ben and cora of earlierIssuer. Cora was removed.
func siteWithEarlierAccounts(t *testing.T, change func(*auth.OIDC)) (*provider, *site, *browser) {
	p, s := newOIDCSite(t, auth.Options{}, change)
	ana := s.first()
	storetest.Exec(t, s.db, `INSERT INTO people (name, role, password, subject, made, removed)
		VALUES ('ben', 'operator', '', $1, 1, 0), ('cora', 'operator', '', $2, 1, 1)`, earlierIssuer+" 1", earlierIssuer+" 2")
	return p, s, ana
}

func TestNewIssuerNeedsAStatement(t *testing.T) {
	_, s, _ := siteWithEarlierAccounts(t, func(o *auth.OIDC) { o.MovedFrom = "https://sso.example.com" })
	if err := s.access.CheckIssuer(t.Context()); err == nil || !strings.Contains(err.Error(), "moved_from: "+earlierIssuer) {
		t.Errorf("got %v, want a refusal with the setting to add", err)
	}
}

func TestAccountsFollowAMovedIssuer(t *testing.T) {
	p, s, _ := siteWithEarlierAccounts(t, func(o *auth.OIDC) { o.MovedFrom = earlierIssuer })
	for range 2 { // the setting may stay
		if err := s.access.CheckIssuer(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	ben := s.browser()
	p.as(ben, "1", "benjamin", nil).want(t, http.StatusSeeOther)
	ben.get("/account").want(t, http.StatusOK, "ben</h1>")
	p.as(s.browser(), "2", "cora", nil).want(t, http.StatusForbidden, "removed your access")
}

func TestAnotherProviderTakesOverNoAccount(t *testing.T) {
	p, s, ana := siteWithEarlierAccounts(t, func(o *auth.OIDC) { o.Replaces = earlierIssuer })
	if err := s.access.CheckIssuer(t.Context()); err != nil {
		t.Fatal(err)
	}
	p.as(s.browser(), "1", "ben", nil).want(t, http.StatusForbidden, "belongs to an earlier identity provider")
	ana.post("/access/people/ben/remove").want(t, http.StatusSeeOther)
	p.as(s.browser(), "1", "ben", nil).want(t, http.StatusSeeOther)
	s.wantMember("ben", false)

	storetest.Exec(t, s.db, "UPDATE people SET subject = $1 WHERE name = 'ana'", earlierIssuer+" 3")
	ana.get("/account").want(t, http.StatusOK, "Link account")
}
