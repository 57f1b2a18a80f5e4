package auth_test

import (
	"fmt"
	"net/http"
	"testing"

	"volant/controller/server/auth"
	"volant/controller/server/model"
)

func TestProviderUserInTeamIsMember(t *testing.T) {
	policy := model.Policy{
		Teams:      map[string]model.Team{"shop": {OIDC: []string{"shop-people"}}},
		Restricted: map[string][]model.Grant{"shop": {{Team: "shop", Rights: model.RightRun}}},
	}
	p, s := newOIDCSite(t, auth.Options{Policy: func() model.Policy { return policy }}, func(*auth.OIDC) {})
	s.first()
	ben := s.browser()
	p.as(ben, "1", "ben", map[string]any{"groups": []string{"shop"}}) // not the team of that name
	ben.get("/api/v2/me").want(t, http.StatusUnauthorized)
	var many []string
	for i := range 600 {
		many = append(many, fmt.Sprint("other", i))
	}
	p.as(ben, "1", "ben", map[string]any{"groups": append(many, "shop-people")}).want(t, http.StatusSeeOther)
	ben.get("/account").want(t, http.StatusOK, "Teams: shop", "view, run", `value="admin"`)
	token := ben.post("/account/tokens", "name", "CI", "scope", "admin", "days", "30").secret(t)
	ben.bearer(token, "GET", "/api/v2/me").want(t, http.StatusOK, "member")

	p.as(s.browser(), "1", "ben", map[string]any{"groups": []string{"other"}})
	ben.bearer(token, "GET", "/api/v2/me").want(t, http.StatusUnauthorized)
	ben.get("/api/v2/me").want(t, http.StatusUnauthorized)
	s.wantLogged("teams changed", "ben", "from [shop] to []")
}
