package auth_test

import (
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
)

func newOIDCSite(t *testing.T, o auth.Options, change func(*auth.OIDC)) (*provider, *site) {
	t.Helper()
	p := newProvider(t)
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("s3cret"), 0o600); err != nil {
		t.Fatal(err)
	}
	o.OIDC = &auth.OIDC{Issuer: p.server.URL, ClientID: "volant", SecretFile: secret, Groups: map[string]model.Role{"ops": model.Operator, "leads": model.Administrator}}
	change(o.OIDC)
	return p, newSite(t, o)
}

// as logs in as an operator. The claims in more replace the default ones.
func (p *provider) as(b *browser, subject, name string, more map[string]any) answer {
	b.t.Helper()
	p.claims = map[string]any{"sub": subject, "preferred_username": name, "groups": []string{"ops"}}
	maps.Copy(p.claims, more)
	return p.login(b, "/")
}

func (s *site) account(name string) *model.Account {
	s.t.Helper()
	u, err := s.db.Account(s.t.Context(), name)
	if u == nil {
		s.t.Fatalf("no account %s: %v", name, err)
	}
	return u
}

func (s *site) wantMember(name string, want bool) {
	s.t.Helper()
	if got := s.account(name).InGroup([]string{name}); got != want {
		s.t.Errorf("%s is in a group that lists the name: %v, want %v", name, got, want)
	}
}

func TestChosenNameGrantsNoGroup(t *testing.T) {
	p, s := newOIDCSite(t, auth.Options{Policy: func() model.Policy {
		return model.Policy{Teams: map[string]model.Team{"approvers": {Users: []string{"ben"}}}}
	}}, func(*auth.OIDC) {})
	ana, ben := s.first(), s.browser()
	p.as(ben, "1", "Ben", map[string]any{"email": "other@example.com", "email_verified": true}).want(t, http.StatusSeeOther)
	s.wantMember("ben", false)
	ben.get("/account").want(t, http.StatusOK, "You are not in approvers")
	token := ben.post("/account/tokens", "name", "CI", "scope", "admin", "days", "30").secret(t)
	ben.get("/api/v2/me").want(t, http.StatusOK, "unconfirmed")
	ben.bearer(token, "GET", "/api/v2/me").want(t, http.StatusOK, "unconfirmed")
	ben.post("/access/people/ben/confirm").want(t, http.StatusForbidden)
	ana.get("/access").want(t, http.StatusOK, "name needs confirmation")
	ana.get("/access/people/ben").want(t, http.StatusOK, "<b>approvers</b>")
	ana.post("/access/people/ben/confirm").want(t, http.StatusSeeOther)
	if got := ben.get("/api/v2/me").Body; strings.Contains(got, "unconfirmed") {
		t.Errorf("the session after the confirmation is %q", got)
	}
	p.as(ben, "1", "Ben", nil).want(t, http.StatusSeeOther)
	s.wantMember("ben", true)

	for _, c := range []struct {
		name, claimed, email string
		verified, member     bool
	}{
		{"cora@example.com", "", "Cora@example.com", true, true},
		{"dan@example.com", "", "dan@example.com", false, false},
		{"eve@example.com", "eve@example.com", "mallory@example.com", true, false},
		{"kim@example.com", "", "\u212aim@example.com", true, false}, // Kelvin sign
	} {
		p.info = map[string]any{"sub": "id-" + c.name}
		p.as(s.browser(), "id-"+c.name, c.claimed, map[string]any{"email": c.email, "email_verified": c.verified}).want(t, http.StatusSeeOther)
		s.wantMember(c.name, c.member)
	}

	// An account of an earlier release keeps its groups.
	storetest.Exec(t, s.db, "INSERT INTO people (name, role, password, subject, made) VALUES ('old', 'operator', '', $1, 1)", p.server.URL+" 7")
	p.as(s.browser(), "7", "old", nil).want(t, http.StatusSeeOther)
	s.wantMember("old", true)

	// Whoever had a name cannot log in to the account of its next user.
	ana.post("/access/people/ben/remove").want(t, http.StatusSeeOther)
	s.add(ana, "ben", model.Operator)
	p.as(s.browser(), "1", "ben", nil).want(t, http.StatusForbidden, "not linked to your")
}

func TestTrustedNameGrantsMembership(t *testing.T) {
	p, s := newOIDCSite(t, auth.Options{}, func(o *auth.OIDC) { o.TrustNames = true })
	p.as(s.browser(), "1", "ben", nil).want(t, http.StatusSeeOther)
	s.wantMember("ben", true)
	storetest.Exec(t, s.db, "UPDATE people SET unconfirmed = TRUE")
	p.as(s.browser(), "1", "mallory", nil).want(t, http.StatusSeeOther)
	s.wantMember("ben", false)
	p.as(s.browser(), "1", "ben", nil).want(t, http.StatusSeeOther)
	s.wantMember("ben", true)
}

func TestGroupsOverageKeepsRole(t *testing.T) {
	p, s := newOIDCSite(t, auth.Options{}, func(o *auth.OIDC) { o.Groups["*"] = model.Viewer })
	overage := map[string]any{
		"groups": nil, "_claim_names": map[string]string{"groups": "src1"},
		"_claim_sources": map[string]any{"src1": map[string]string{"endpoint": p.server.URL + "/groups"}},
	}
	p.as(s.browser(), "1", "ben", nil).want(t, http.StatusSeeOther)
	for _, p.info = range []map[string]any{{"sub": "1"}, nil} {
		p.as(s.browser(), "1", "ben", overage).want(t, http.StatusForbidden, "in too many")
	}
	if role := s.account("ben").Role; role != model.Operator {
		t.Errorf("role = %q, want operator", role)
	}
	if got := s.logged("login failed")[0].Detail; !strings.Contains(got, "overage") {
		t.Errorf("the audit log has %q, want the cause", got)
	}
	p.as(s.browser(), "2", "cora", overage).want(t, http.StatusSeeOther) // as a viewer, which needs no group
}

func TestNameFromUserinfo(t *testing.T) {
	p, s := newOIDCSite(t, auth.Options{}, func(*auth.OIDC) {})
	p.info = map[string]any{"sub": "1", "preferred_username": "ben", "groups": []string{"leads"}}
	p.as(s.browser(), "1", "", map[string]any{"preferred_username": nil}).want(t, http.StatusSeeOther)
	if role := s.account("ben").Role; role != model.Operator {
		t.Errorf("role = %q, want that of the ID token's groups", role)
	}
	p.info = nil // a failing userinfo endpoint does not lock the user out
	p.as(s.browser(), "1", "", nil).want(t, http.StatusSeeOther)
}

func TestReceivedGroupsAreShown(t *testing.T) {
	p, s := newOIDCSite(t, auth.Options{}, func(*auth.OIDC) {})
	ana, ben := s.first(), s.browser()
	p.as(ben, "1", "ben", map[string]any{"groups": []string{"/ops", "<b>\n"}}).want(t, http.StatusForbidden, "/ops, &lt;b&gt;")
	ana.get("/access/log").want(t, http.StatusOK, "/ops")
	p.info = map[string]any{"sub": "1"}
	p.as(ben, "1", "ben", map[string]any{"groups": nil}).want(t, http.StatusForbidden, "no groups")
	p.as(ben, "1", "ben", map[string]any{"groups": []string{"ops", "/dba"}}).want(t, http.StatusSeeOther)
	ben.get("/account").want(t, http.StatusOK, "ops, /dba")
	ana.get("/access/people/ben").want(t, http.StatusOK, "ops, /dba")
}

func TestFirstLinkEndsWithAProvidersAdministrator(t *testing.T) {
	p, s := newOIDCSite(t, auth.Options{}, func(*auth.OIDC) {})
	first, _, err := s.access.FirstLink(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	p.as(s.browser(), "1", "ben", nil).want(t, http.StatusSeeOther)
	s.browser().get(first).want(t, http.StatusOK, "first administrator")
	p.as(s.browser(), "2", "ana", map[string]any{"groups": []string{"leads"}}).want(t, http.StatusSeeOther)
	s.browser().get(first).want(t, http.StatusNotFound, "no longer valid")
}

func TestReservedNamesAreRefused(t *testing.T) {
	p, s := newOIDCSite(t, auth.Options{}, func(*auth.OIDC) {})
	first, _, err := s.access.FirstLink(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	s.browser().post(first, "name", "push", "password", password, "again", password).want(t, http.StatusUnprocessableEntity, "reserved")
	ana := s.first()
	for _, name := range []string{"schedule", " Push ", "ｐｕｓｈ"} {
		ana.post("/access/invitations", "name", name, "role", "viewer").want(t, http.StatusUnprocessableEntity, "reserved")
		if _, _, err := s.access.AdministratorLink(t.Context(), name); err == nil {
			t.Errorf("%q may become an administrator", name)
		}
	}
	p.as(s.browser(), "1", "Schedule", nil).want(t, http.StatusForbidden, "reserved")
	p.as(s.browser(), "1", "schedule", map[string]any{"email": "s@example.com"}).want(t, http.StatusSeeOther)

	storetest.Exec(t, s.db, "UPDATE people SET name = 'schedule' WHERE name = 's@example.com'")
	p.as(s.browser(), "1", "schedule", nil).want(t, http.StatusSeeOther)
	s.add(ana, "ben", model.Viewer)
	storetest.Exec(t, s.db, "UPDATE people SET name = 'push' WHERE name = 'ben'")
	s.browser().post("/login", "name", "push", "password", password).want(t, http.StatusSeeOther)
	link := ana.post("/access/people/push/password").secret(t)
	s.browser().post(link, "password", password, "again", password).want(t, http.StatusSeeOther)
}
