package auth_test

import (
	"net/http"
	"strings"
	"testing"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
)

func TestRepeatedFormShowsTheFirstSecret(t *testing.T) {
	s := newSite(t, auth.Options{})
	ana := s.first()
	ben, elsewhere := s.add(ana, "ben", model.Administrator), s.browser()
	elsewhere.post("/login", "name", "ana", "password", password).want(t, http.StatusSeeOther)
	for path, action := range map[string]string{"/account/tokens": "token made", "/access/invitations": "invitation made"} {
		before := len(s.logged(action))
		submit := func() string {
			return ana.post(path, "submission", "KEY", "name", "cy", "scope", "read", "role", "viewer").want(t, http.StatusSeeOther).Location
		}
		result := submit()
		secret := ana.get(result).want(t, http.StatusOK).secret(t)
		if again := submit(); again != result || ana.get(again).secret(t) != secret || len(s.logged(action)) != before+1 {
			t.Errorf("%s: expected one secret at %s, got another at %s", path, result, again)
		}

		ben.get(result).want(t, http.StatusNotFound)
		elsewhere.get(result).want(t, http.StatusNotFound)
		row := storetest.Value[string](t, s.db, "SELECT digest || answer FROM submissions ORDER BY started DESC LIMIT 1")
		if strings.Contains(row, strings.TrimPrefix(result, "/results/")) || strings.Contains(row, secret) {
			t.Errorf("%s: expected neither the secret nor its address in the database, got %s", path, row)
		}
	}
}
