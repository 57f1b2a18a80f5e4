package auth_test

import (
	"log/slog"
	"net/http"
	"testing"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/storage/backup"
)

func TestRestoredUsersAndTokensAwaitConfirmation(t *testing.T) {
	ctx := t.Context()
	p, s := newOIDCSite(t, auth.Options{}, func(*auth.OIDC) {})
	ana := s.first()
	eve := s.add(ana, "eve", model.Administrator)
	newToken := func(b *browser) string {
		return b.post("/account/tokens", "name", "CI", "scope", "admin", "days", "30").secret(t)
	}
	ofAna, ofEve := newToken(ana), newToken(eve)
	link := ana.post("/access/invitations", "name", "dan", "role", "viewer").secret(t)
	p.as(s.browser(), "1", "ben", nil).want(t, http.StatusSeeOther)
	if err := backup.NoteRestore(ctx, s.db, "from a backup"); err != nil {
		t.Fatal(err)
	}
	if _, err := s.access.SetAdministrator(ctx, "ana", password); err != nil {
		t.Fatal(err)
	}

	const advice = "volant serve confirm-users"
	eve.get("/access").want(t, http.StatusSeeOther, "/login")
	s.browser().post("/login", "name", "eve", "password", password).want(t, http.StatusUnprocessableEntity, advice)
	p.as(s.browser(), "1", "ben", nil).want(t, http.StatusForbidden, advice)
	for _, token := range []string{ofAna, ofEve} {
		s.browser().bearer(token, "GET", "/api/v2/me").want(t, http.StatusUnauthorized, advice)
	}

	ana.post("/login", "name", "ana", "password", password).want(t, http.StatusSeeOther)
	ana.get("/access").want(t, http.StatusOK, advice)
	ana.post("/access/people/eve/remove").want(t, http.StatusSeeOther)
	s.browser().bearer(ofAna, "GET", "/api/v2/me").want(t, http.StatusUnauthorized, advice)
	command, err := auth.New(s.db, slog.New(slog.DiscardHandler), auth.Options{}) // it cannot clear the server's cache
	if err != nil {
		t.Fatal(err)
	}
	if users, tokens, err := command.ConfirmRestored(ctx); users != 1 || tokens != 1 || err != nil {
		t.Errorf("confirmed %d users and %d tokens, %v; want ben and the token of ana", users, tokens, err)
	}
	s.browser().bearer(ofAna, "GET", "/api/v2/me").want(t, http.StatusOK)
	p.as(s.browser(), "1", "ben", nil).want(t, http.StatusSeeOther)
	s.browser().bearer(ofEve, "GET", "/api/v2/me").want(t, http.StatusUnauthorized)
	s.browser().get(link).want(t, http.StatusNotFound)
}

func TestSoleUserIsAdmittedAfterARestoreWithoutTokens(t *testing.T) {
	_, s := newOIDCSite(t, auth.Options{}, func(*auth.OIDC) {})
	ana := s.first()
	token := ana.post("/account/tokens", "name", "CI", "scope", "admin", "days", "30").secret(t)
	if err := backup.NoteRestore(t.Context(), s.db, "from a backup"); err != nil {
		t.Fatal(err)
	}
	s.browser().post("/login", "name", "ana", "password", password).want(t, http.StatusSeeOther)
	s.browser().bearer(token, "GET", "/api/v2/me").want(t, http.StatusUnauthorized, "volant serve confirm-users")
}
