package auth_test

import (
	"html"
	"net/http"
	"regexp"
	"testing"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
)

// enroll creates an enrollment link and returns its secret.
func (b *browser) enroll() string {
	b.t.Helper()
	page := b.post("/access/callers", "hosts", "5", "days", "30").want(b.t, http.StatusCreated)
	return regexp.MustCompile(`/enrol/(\w+)`).FindStringSubmatch(html.UnescapeString(page.Body))[1]
}

func (s *site) wantEnrollment(secret string, want bool) {
	s.t.Helper()
	if got, err := s.hosts.ValidLink(s.t.Context(), secret); got != want || err != nil {
		s.t.Errorf("enrollment link valid = %v, %v; want %v", got, err, want)
	}
}

// TestCredentialsEndWithRole also checks that they stay invalid when the role comes back.
func TestCredentialsEndWithRole(t *testing.T) {
	p, s := newOIDCSite(t, auth.Options{}, func(*auth.OIDC) {})
	ana := s.first()
	s.add(ana, "vera", model.Viewer)
	anasLink, anasEnrollment := ana.post("/access/invitations", "name", "dan", "role", "viewer").secret(t), ana.enroll()
	login := func(name, group string) *browser {
		p.claims = map[string]any{"sub": "id-" + name, "preferred_username": name, "groups": []string{group}}
		b := s.browser()
		p.login(b, "/")
		return b
	}
	for _, c := range []struct {
		name         string
		lose         func(name string)
		read, manage int // statuses with a token that was an administrator's
	}{
		{"demoted", func(name string) { ana.post("/access/people/"+name+"/role", "role", "operator") }, http.StatusOK, http.StatusForbidden},
		{"regrouped", func(name string) { login(name, "ops") }, http.StatusOK, http.StatusForbidden},
		{"ungrouped", func(name string) { login(name, "other") }, http.StatusUnauthorized, http.StatusUnauthorized},
		{"removed", func(name string) {
			ana.post("/access/people/" + name + "/remove")
			ana.post("/access/people/" + name + "/restored")
		}, http.StatusUnauthorized, http.StatusUnauthorized},
	} {
		b := login(c.name, "leads")
		links := []string{b.post("/access/invitations", "name", "eve", "role", "administrator").secret(t), b.post("/access/people/vera/password").secret(t)}
		enrollment := b.enroll()
		token := b.post("/account/tokens", "name", "CI", "scope", "admin", "days", "30").secret(t)
		unlimited := b.post("/account/tokens", "name", "cron", "scope", "read", "days", "0").secret(t)
		s.wantEnrollment(enrollment, true)
		c.lose(c.name)
		for range 2 {
			for _, link := range links {
				s.browser().post(link, "password", password, "again", password).want(t, http.StatusNotFound)
			}
			s.wantEnrollment(enrollment, false)
			b.bearer(unlimited, "GET", "/api/v2/runs").want(t, http.StatusUnauthorized)
			b.bearer(token, "GET", "/api/v2/runs").want(t, c.read)
			b.bearer(token, "GET", "/api/v2/users").want(t, c.manage)
			login(c.name, "leads").get("/access").want(t, http.StatusOK)
		}
	}
	s.browser().get(anasLink).want(t, http.StatusOK)
	s.wantEnrollment(anasEnrollment, true)
}

// TestLinksEndWhenEarlierReleaseDemotes: such a server changes only the role.
func TestLinksEndWhenEarlierReleaseDemotes(t *testing.T) {
	s := newSite(t, auth.Options{})
	ben := s.add(s.first(), "ben", model.Administrator)
	link, enrollment := ben.post("/access/invitations", "name", "eve", "role", "administrator").secret(t), ben.enroll()
	storetest.Exec(t, s.db, "UPDATE people SET role = 'viewer' WHERE name = 'ben'")
	s.browser().get(link).want(t, http.StatusNotFound)
	s.wantEnrollment(enrollment, false)

	s.hosts.Now = func() time.Time { return time.Now().Add(time.Hour) }
	local, err := s.hosts.Enroll(t.Context(), &model.Enrollment{Hosts: 1, Who: "ben", Expires: time.Now().Add(48 * time.Hour)})
	if err != nil {
		t.Fatal(err)
	}
	s.wantEnrollment(local, true) // the command line needs no role
}

func TestEnrollmentLinkIsListedAndRevoked(t *testing.T) {
	s := newSite(t, auth.Options{})
	ana := s.first()
	own, err := s.hosts.Enroll(t.Context(), &model.Enrollment{Hosts: 1, Who: model.EnrolledByRuns, Expires: time.Now().Add(time.Hour)})
	if err != nil {
		t.Fatal(err)
	}
	secret := ana.enroll()
	revoke := regexp.MustCompile(`/access/enrollments/\d+/revoke`).FindAllString(ana.get("/access/callers").Body, -1)
	if len(revoke) != 1 {
		t.Fatalf("links to revoke: %v, want one", revoke)
	}
	ana.post(revoke[0]).want(t, http.StatusSeeOther)
	s.wantEnrollment(secret, false)
	ana.post(revoke[0]).want(t, http.StatusNotFound)
	ana.post("/access/enrollments/1/revoke").want(t, http.StatusNotFound)
	s.wantEnrollment(own, true)
	ana.post("/access/callers", "hosts", "5", "days", "soon").want(t, http.StatusUnprocessableEntity)
	ana.post("/account/tokens", "name", "CI", "scope", "read", "days", "soon").want(t, http.StatusUnprocessableEntity)
}
