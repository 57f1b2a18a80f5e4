package auth_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/internal/testkit/sample"
)

// TestOnlyOneFirstAdministrator creates the first administrator several times at once. Only one attempt succeeds.
func TestOnlyOneFirstAdministrator(t *testing.T) {
	s := newSite(t, auth.Options{})
	old, _, err := s.access.FirstLink(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	path, expires, err := s.access.FirstLink(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if in := time.Until(expires); in < 23*time.Hour || in > 24*time.Hour {
		t.Errorf("the link expires in %s", in)
	}
	if s.db.Shared() { // another server may have printed it
		s.browser().get(old).want(t, http.StatusOK, "first administrator")
	} else {
		s.browser().get(old).want(t, http.StatusNotFound, "no longer valid")
	}
	s.browser().get(path).want(t, http.StatusOK, "first administrator")
	s.browser().post(path, "name", "ana", "password", password, "again", "another").want(t, http.StatusUnprocessableEntity, "do not match")
	s.browser().post(path, "name", "ana", "password", "short", "again", "short").want(t, http.StatusUnprocessableEntity, "at least 12")

	var wg sync.WaitGroup
	won := make(chan string, 8)
	for i := range 8 {
		b, name := s.browser(), string(rune('a'+i))
		wg.Go(func() {
			if b.post(path, "name", name, "password", password, "again", password).StatusCode == http.StatusSeeOther {
				won <- name
			}
		})
	}
	wg.Wait()
	close(won)
	s.browser().get(old).want(t, http.StatusNotFound, "no longer valid")
	people, err := s.access.DB.Accounts(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if len(won) != 1 || len(people) != 1 || people[0].Name != <-won || people[0].Role != model.Administrator {
		t.Errorf("%d won; there are %+v", len(won), people)
	}
	if path, _, err := s.access.FirstLink(t.Context()); path != "" || err != nil {
		t.Errorf("with an administrator there is another first link: %q, %v", path, err)
	}
}

func TestLogin(t *testing.T) {
	s := newSite(t, auth.Options{})
	s.first()
	b := s.browser()
	b.get("/runs?state=bad").want(t, http.StatusSeeOther, "/login?next=%2Fruns%3Fstate%3Dbad")
	b.get("/login?next=/runs").want(t, http.StatusOK, `value="/runs"`, "Username")
	wrong := b.post("/login", "name", "ana", "password", "four blue kettles").want(t, http.StatusUnprocessableEntity, "Incorrect username or password")
	unknown := b.post("/login", "name", "ben", "password", password).want(t, http.StatusUnprocessableEntity)
	if unknown.Body != wrong.Body {
		t.Error("the answer tells who has an account")
	}
	b.post("/login", "name", " ANA ", "password", password, "next", "/runs").want(t, http.StatusSeeOther, "/runs")
	b.get("/runs").want(t, http.StatusOK, "ana")
	b.get("/login").want(t, http.StatusSeeOther)
	b.post("/logout").want(t, http.StatusSeeOther, "/login")
	b.get("/runs").want(t, http.StatusSeeOther, "/login")
	if n := len(s.logged("login failed")); n != 2 {
		t.Errorf("%d failed logins are logged", n)
	}
	for _, e := range s.logged("") {
		if strings.Contains(e.Target+e.Detail, "kettles") || e.Address != "127.0.0.1" {
			t.Errorf("the log has %+v", e)
		}
	}
}

// TestLoginRedirectStaysOnSite expects that a login never redirects to another site.
func TestLoginRedirectStaysOnSite(t *testing.T) {
	s := newSite(t, auth.Options{})
	s.first()
	for _, next := range []string{
		"https://evil.example/", "//evil.example", "/\\evil.example", "/\t/evil.example", "\\\\evil.example", "javascript:alert(1)", "/\n/evil.example", " //evil.example", "evil.example",
		"/" + strings.Repeat("a", 5000), "/login?next=/",
	} {
		if got := s.browser().post("/login", "name", "ana", "password", password, "next", next); got.Location != "/" {
			t.Errorf("next=%q leads to %q", next, got.Location)
		}
	}
	if got := auth.Local("/runs?since=2026-01-01&state=bad"); got != "/runs?since=2026-01-01&state=bad" {
		t.Errorf("a path of this server became %q", got)
	}
}

func TestInvalidNamesAreRefused(t *testing.T) {
	s := newSite(t, auth.Options{})
	admin := s.first()
	for _, name := range []string{
		"", "   ", "<script>alert(1)</script>", "a\x00b", "a\x1b[31mb", "ben\u202eann", "..", ".", "../people", "a/b", "a b", "-ben", "\xff\xfe", strings.Repeat("a", 65), "ben\u200b", "=1+1",
	} {
		got := admin.post("/access/invitations", "name", name, "role", "viewer").want(t, http.StatusUnprocessableEntity, `role="alert"`)
		if strings.Contains(got.Body, "<script>alert") {
			t.Errorf("%q is part of the page", name)
		}
	}
	admin.post("/access/invitations", "name", strings.Repeat("a", 10<<20), "role", "viewer").want(t, http.StatusRequestEntityTooLarge, "too long")
	admin.post("/access/invitations", "name", "ben", "role", "king").want(t, http.StatusUnprocessableEntity, "Choose a role")
	for typed, want := range map[string]string{"Jörg": "jörg", "ana.b@example.com": "ana.b@example.com", "ＢＥＮ": "ben"} {
		if got, err := auth.NameOf(typed); got != want || err != nil {
			t.Errorf("%q: %q, %v", typed, got, err)
		}
	}
}

func TestWeakPasswordsAreRefused(t *testing.T) {
	s := newSite(t, auth.Options{})
	admin := s.first()
	path := admin.post("/access/invitations", "name", "benedict", "role", "viewer").secret(t)
	for bad, why := range map[string]string{
		"eleven char": "at least 12", "aaaaaaaaaaaaaaaa": "too repetitive", "Benedict-2026": "differ from the username", "PasswordPassword": "too common",
		strings.Repeat("long ", 300): "at most 1000",
	} {
		s.browser().post(path, "password", bad, "again", bad).want(t, http.StatusUnprocessableEntity, why)
	}
	other, here := s.browser(), s.browser()
	for _, b := range []*browser{other, here} {
		b.post("/login", "name", "ana", "password", password).want(t, http.StatusSeeOther)
	}
	const changed = "four green kettles"
	here.post("/account/password", "old", "wrong password", "password", changed, "again", changed).want(t, http.StatusUnprocessableEntity, "current password is incorrect")
	here.post("/account/password", "old", password, "password", changed, "again", changed).want(t, http.StatusSeeOther)
	here.get("/account?done=password").want(t, http.StatusOK, "was changed")
	other.get("/account").want(t, http.StatusSeeOther, "/login")
	other.post("/login", "name", "ana", "password", password).want(t, http.StatusUnprocessableEntity)
	other.post("/login", "name", "ana", "password", changed).want(t, http.StatusSeeOther)
}

// TestRemovedUserLosesAccess expects a removed user to lose all access.
func TestRemovedUserLosesAccess(t *testing.T) {
	s := newSite(t, auth.Options{})
	admin := s.first()
	ben := s.add(admin, "ben", model.Administrator)
	token := ben.post("/account/tokens", "name", "CI", "scope", "admin", "days", "90").want(t, http.StatusCreated).secret(t)
	link := ben.post("/access/invitations", "name", "eve", "role", "administrator").secret(t)
	const key, shared = "SHA256:AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA", "SHA256:BBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBB"
	for i, run := range []sample.Run{
		{Who: "ben", Machine: "laptop7", Key: key}, {Who: "ben", Machine: "control1", Key: shared}, {Who: "cora", Machine: "control1", Key: shared}, {Who: "cora", Machine: "x", Key: "$(reboot)"},
	} {
		run.Begun, run.Hosts = time.Now().Add(time.Duration(i)*time.Second), sample.Names("web", 2)
		run.Tasks = []sample.Task{{Name: "Look", On: func(string) sample.Outcome { return sample.Outcome{Is: record.OK} }}}
		id, err := sample.Write(string(s.history.Records()), run)
		if err == nil {
			err = s.history.Add(t.Context(), id)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if got := admin.get("/access").want(t, http.StatusOK, key, "laptop7", "cora"); strings.Contains(got.Body, "reboot") {
		t.Error("a key that is none is listed")
	}
	if got := ben.bearer(token, http.MethodGet, "/api/v2/runs"); got.Body != "ben administrator CI" {
		t.Errorf("the token gives %q", got.Body)
	}

	admin.post("/access/people/ben/remove", "reason", "left the team").want(t, http.StatusSeeOther, "/access/people/ben")
	ben.get("/runs").want(t, http.StatusSeeOther, "/login")
	ben.bearer(token, http.MethodGet, "/api/v2/runs").want(t, http.StatusUnauthorized, "deleted")
	s.browser().get(link).want(t, http.StatusNotFound)
	ben.post("/login", "name", "ben", "password", password).want(t, http.StatusUnprocessableEntity)
	admin.get("/access/people/ben").want(t, http.StatusOK, "removed", "volant agent keys --revoke "+strings.ReplaceAll(key, "+", "&#43;"), "also used by cora")
	if due := s.logged("key to revoke"); len(due) != 2 {
		t.Errorf("keys to revoke in the log: %+v", due)
	}
	if e := s.logged("person removed"); len(e) != 1 || e[0].Who != "ana" || !strings.Contains(e[0].Detail, "left the team") {
		t.Errorf("the log has %+v", e)
	}

	admin.post("/access/people/ana/remove").want(t, http.StatusUnprocessableEntity, "only administrator")
	admin.post("/access/people/ana/role", "role", "viewer").want(t, http.StatusUnprocessableEntity, "only administrator")
	s.add(admin, "ben", model.Viewer).get("/runs").want(t, http.StatusOK) // comes back
}

// TestLinkResetsPassword lets a user choose a new password through a link.
func TestLinkResetsPassword(t *testing.T) {
	s := newSite(t, auth.Options{})
	admin := s.first()
	ben := s.add(admin, "ben", model.Operator)
	link := admin.post("/access/people/ben/password").want(t, http.StatusCreated).secret(t)
	ben.get("/runs").want(t, http.StatusOK)
	const changed = "four green kettles"
	again := s.browser()
	again.get(link).want(t, http.StatusOK, "Reset the password of ben")
	again.post(link, "password", changed, "again", changed).want(t, http.StatusSeeOther)
	again.get("/account").want(t, http.StatusOK, "operator")
	ben.get("/runs").want(t, http.StatusSeeOther, "/login")
	again.post(link, "password", changed, "again", changed).want(t, http.StatusNotFound)
}

// TestCommandLineCreatesAdministrator: anyone with access to the server's machine can create an administrator.
func TestCommandLineCreatesAdministrator(t *testing.T) {
	s := newSite(t, auth.Options{})
	vera := s.add(s.first(), "vera", model.Viewer)
	for _, name := range []string{"vera", "new"} {
		link, _, err := s.access.AdministratorLink(t.Context(), name)
		if err != nil {
			t.Fatal(err)
		}
		vera.get("/access").want(t, map[string]int{"vera": http.StatusForbidden, "new": http.StatusSeeOther}[name]) // her session has ended
		b := s.browser()
		b.post(link, "password", password, "again", password).want(t, http.StatusSeeOther)
		b.get("/access").want(t, http.StatusOK, name)
	}
}

// TestOnlyOwnerOrAdministratorRemovesToken: other users get the response for an unknown token.
func TestOnlyOwnerOrAdministratorRemovesToken(t *testing.T) {
	s := newSite(t, auth.Options{})
	admin := s.first()
	owner := s.add(admin, "ben", model.Viewer)
	for name, c := range map[string]struct {
		user    *browser
		removes bool
	}{
		"viewer":        {s.add(admin, "cora", model.Viewer), false},
		"operator":      {s.add(admin, "dan", model.Operator), false},
		"owner":         {owner, true},
		"administrator": {admin, true},
	} {
		t.Run(name, func(t *testing.T) {
			secret := owner.post("/account/tokens", "name", name, "scope", "read", "days", "90").want(t, http.StatusCreated).secret(t)
			tokens, err := s.access.DB.Tokens(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			id := tokens[slices.IndexFunc(tokens, func(k model.Token) bool { return k.Name == name })].ID
			response := c.user.post(fmt.Sprintf("/account/tokens/%d/remove", id))
			if c.removes {
				response.want(t, http.StatusSeeOther)
				owner.bearer(secret, http.MethodGet, "/api/v2/runs").want(t, http.StatusUnauthorized)
			} else {
				response.want(t, http.StatusNotFound, "no such token")
				owner.bearer(secret, http.MethodGet, "/api/v2/runs").want(t, http.StatusOK)
			}
		})
	}
}
