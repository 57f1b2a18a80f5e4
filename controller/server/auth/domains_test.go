package auth_test

import (
	"maps"
	"net/http"
	"strings"
	"testing"

	"volant/controller/server/auth"
	"volant/controller/server/model"
)

func TestNoRoleForEveryoneAtAPublicProvider(t *testing.T) {
	const server, entra = "https://volant.example.com", "https://login.microsoftonline.com/"
	for _, c := range []struct{ address, issuer, entry, want string }{
		{server, "https://accounts.google.com", "*", "anyone who can get an account at accounts.google.com"},
		{"", "https://accounts.google.com", "*", "anyone"},
		{server, "https://gitlab.com", "*", "anyone"},
		{server, "https://codeberg.org/", "*", "anyone"},
		{server, "https://example.eu.auth0.com/", "*", "anyone"},
		{server, entra + "common/v2.0", "*", "anyone"},
		{server, entra + "organizations/v2.0", "*", "anyone"},
		{server, entra + "consumers/v2.0", "*", "anyone"},
		{server, entra + "9188040D-6c67-4c5b-b112-36a304b66dad/v2.0", "*", "anyone"},
		{server, "https://203.0.113.7", "*", "anyone"},
		{"https://example.co.uk", "https://other.co.uk", "*", "anyone"},
		{"https://volant.herokuapp.com", "https://sso.herokuapp.com", "*", "anyone"},
		{server, "https://gitlab.com", "@Gmail.com", "anyone can get an address"},
		{server, "https://gitlab.com", "@Example.com", "lowercase"},

		{server, "https://sso.example.com/realms/main", "*", ""},
		{"https://volant.ops.example.co.uk:8440/volant", "https://SSO.example.co.uk", "*", ""},
		{server, entra + "11111111-2222-3333-4444-555555555555/v2.0", "*", ""},
		{"", "https://sso.corp.internal", "*", ""},
		{"", "http://keycloak:8080/realms/main", "*", ""},
		{"", "https://10.0.0.5", "*", ""},
		{server, "https://accounts.google.com", "@example.com", ""},
		{server, "https://gitlab.com", "example/ops", ""},
	} {
		o := auth.OIDC{Issuer: c.issuer, ClientID: "volant", Groups: map[string]model.Role{c.entry: model.Viewer}}
		if err := o.Check(c.address); (err == nil) != (c.want == "") || (err != nil && !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s at %s for %q: %v, want %q", c.entry, c.issuer, c.address, err, c.want)
		}
	}
}

func TestDomainNeedsAVerifiedAddress(t *testing.T) {
	p, s := newOIDCSite(t, auth.Options{}, func(o *auth.OIDC) { o.Groups = map[string]model.Role{"@work.example": model.Operator} })
	for name, c := range map[string]struct {
		token, info map[string]any
		admitted    bool
	}{
		"verified":   {token: map[string]any{"email": "a@Work.example", "email_verified": true}, admitted: true},
		"userinfo":   {info: map[string]any{"email": "a@work.example", "email_verified": "true"}, admitted: true},
		"unverified": {token: map[string]any{"email": "a@work.example", "email_verified": false}},
		"unknown":    {token: map[string]any{"email": "a@work.example"}},
		"stranger":   {token: map[string]any{"email": "a@gmail.com", "email_verified": true}},
		"suffix":     {token: map[string]any{"email": "a@work.example@network.example", "email_verified": true}},
		"kelvin":     {token: map[string]any{"email": "a@wor\u212a.example", "email_verified": true}},
		"group":      {token: map[string]any{"groups": []string{"@work.example"}}},
		"mixed":      {token: map[string]any{"email": "a@work.example"}, info: map[string]any{"email": "a@gmail.com", "email_verified": true}},
	} {
		p.info = map[string]any{"sub": name}
		maps.Copy(p.info, c.info)
		if got := p.as(s.browser(), name, name, c.token); (got.StatusCode == http.StatusSeeOther) != c.admitted {
			t.Errorf("%s: status %d, want admitted = %v", name, got.StatusCode, c.admitted)
		}
	}
}

func TestUnverifiedAddressIsNoTrustedName(t *testing.T) {
	p, s := newOIDCSite(t, auth.Options{}, func(o *auth.OIDC) { o.TrustNames, o.NameClaim = true, "email" })
	p.as(s.browser(), "1", "", map[string]any{"email": "ben@example.com", "email_verified": false}).want(t, http.StatusSeeOther)
	s.wantMember("ben@example.com", false)
}

func TestGroupsOverageKeepsTeams(t *testing.T) {
	policy := model.Policy{Teams: map[string]model.Team{"shop": {OIDC: []string{"ops"}}}}
	p, s := newOIDCSite(t, auth.Options{Policy: func() model.Policy { return policy }}, func(o *auth.OIDC) {
		o.Groups = map[string]model.Role{"*": model.Viewer}
	})
	overage := map[string]any{"groups": nil, "hasgroups": true}
	p.as(s.browser(), "1", "ben", nil).want(t, http.StatusSeeOther)
	p.as(s.browser(), "1", "ben", overage).want(t, http.StatusForbidden, "in too many")
	if teams := policy.TeamsOf(&s.account("ben").User); len(teams) != 1 {
		t.Errorf("teams = %q, want shop", teams)
	}
	p.as(s.browser(), "2", "cora", overage).want(t, http.StatusSeeOther)
	if entries := s.logged("groups omitted"); len(entries) != 1 || entries[0].Target != "cora" {
		t.Errorf("the audit log has %+v, want the overage of cora", entries)
	}
}
