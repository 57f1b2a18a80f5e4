package auth_test

import (
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-ldap/ldap/v3"

	"volant/controller/server/auth"
	"volant/controller/server/auth/directory"
	"volant/controller/server/model"
	"volant/internal/freeport"
	"volant/internal/testkit/ldaptest"
	"volant/internal/testkit/storetest"
)

const (
	ldapPassword = "secret"
	wrongLogin   = "Incorrect username or password"
	unavailable  = "directory is unavailable"
)

func ldapSite(t *testing.T, d *ldaptest.Server, change func(*directory.Config)) *site {
	t.Helper()
	config := d.Config()
	config.Groups = map[string]model.Role{"admins": model.Administrator, "CN=Ops, " + ldaptest.Groups: model.Operator, "staff": model.Viewer}
	change(config)
	policy := model.Policy{Teams: map[string]model.Team{"shop": {LDAP: []string{"shop"}}}, Restricted: map[string][]model.Grant{"shop": nil}}
	return newSite(t, auth.Options{LDAP: config, Policy: func() model.Policy { return policy }})
}

func (s *site) ldapLogin(name string) *browser {
	s.t.Helper()
	b := s.browser()
	b.post("/login", "name", name, "password", ldapPassword).want(s.t, http.StatusSeeOther)
	return b
}

func (s *site) refused(name, password, message string) {
	s.t.Helper()
	s.browser().post("/login", "name", name, "password", password).want(s.t, http.StatusUnprocessableEntity, message)
}

func (s *site) wantLogged(action, target, detail string) {
	s.t.Helper()
	entries := s.logged(action)
	if !slices.ContainsFunc(entries, func(e model.AuditEntry) bool { return e.Target == target && strings.Contains(e.Detail, detail) }) {
		s.t.Errorf("want %q of %q with %q in the audit log, got %+v", action, target, detail, entries)
	}
}

// ldapUser has the session and a token of a directory's user.
type ldapUser struct {
	s       *site
	name    string
	session *browser
	token   string
}

func (s *site) ldapUser(name string) ldapUser {
	s.t.Helper()
	b := s.ldapLogin(name)
	return ldapUser{s, name, b, b.post("/account/tokens", "name", "CI", "scope", "admin").secret(s.t)}
}

// wantRole checks the session and the token. "" means that both are refused.
func (u ldapUser) wantRole(role string) {
	u.s.t.Helper()
	for kind, a := range map[string]answer{"session": u.session.get("/api/v2/who"), "token": u.useToken()} {
		if role == "" && a.StatusCode != http.StatusUnauthorized || role != "" && !strings.HasPrefix(a.Body, u.name+" "+role) {
			u.s.t.Errorf("the %s of %s: want the role %q, got %d %s", kind, u.name, role, a.StatusCode, a.Body)
		}
	}
}

func (u ldapUser) useToken() answer {
	return u.s.browser().do(http.MethodGet, "/api/v2/who", nil, "Authorization", "Bearer "+u.token)
}

// refresh expects an error with the text, or none for "".
func (s *site) refresh(want string) {
	s.t.Helper()
	err := s.access.RefreshLDAP(s.t.Context(), time.Now())
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		s.t.Errorf("refreshing: want the error %q, got %v", want, err)
	}
}

func TestLDAPConnectsOnlyWithValidSettings(t *testing.T) {
	d := ldaptest.Start(t)
	d.AddGroup("ops", d.AddUser("ben", ldapPassword))
	use := func(urls ...directory.URL) func(*directory.Config) {
		return func(c *directory.Config) { c.URLs = urls }
	}
	for name, c := range map[string]struct {
		change func(*directory.Config)
		works  bool
	}{
		"ldaps":                       {use(d.LDAPS), true},
		"StartTLS":                    {use(d.StartTLS), true},
		"first server down":           {use(directory.URL("ldaps://"+freeport.Address(t).String()), d.LDAPS), true},
		"group search":                {func(c *directory.Config) { c.GroupBase = ldaptest.Groups }, true},
		"unknown authority":           {func(c *directory.Config) { c.CAFile = "" }, false},
		"StartTLS, unknown authority": {func(c *directory.Config) { c.URLs[0], c.CAFile = d.StartTLS, "" }, false},
		"other host name":             {use(directory.URL(strings.Replace(string(d.LDAPS), "127.0.0.1", "localhost", 1))), false},
		"wrong bind account":          {func(c *directory.Config) { c.BindDN = "cn=nobody," + ldaptest.Users }, false},
		"missing identifier":          {func(c *directory.Config) { c.IDAttribute = "objectGUID" }, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := ldapSite(t, d, c.change)
			if c.works {
				s.ldapLogin("ben").get("/api/v2/who").want(t, http.StatusOK, "ben operator")
			} else {
				s.refused("ben", ldapPassword, unavailable)
			}
		})
	}
}

func TestLDAPSilentServerTimesOut(t *testing.T) {
	t.Parallel()
	d := ldaptest.Start(t)
	d.AddGroup("ops", d.AddUser("ben", ldapPassword))
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close() //nolint:errcheck // never used
	ldapSite(t, d, func(c *directory.Config) {
		c.URLs = []directory.URL{directory.URL("ldap://" + silent.Addr().String()), d.LDAPS}
	}).ldapLogin("ben")
}

func TestLDAPLoginFollowsDirectory(t *testing.T) {
	d := ldaptest.Start(t)
	ben := d.AddUser("Ben", ldapPassword)
	d.AddGroup("ops", ben, d.AddUser("ana", ldapPassword), d.AddUser("twin", ldapPassword), d.AddUser("system", ldapPassword), d.AddUser("ｅｖｅ", ldapPassword))
	d.Set(d.AddUser("other", ldapPassword), "uid", "twin")
	d.AddGroup("shop", d.AddUser("cy", ldapPassword))
	d.AddUser("guest", ldapPassword)
	s := ldapSite(t, d, func(*directory.Config) {})
	admin := s.first()

	b := s.ldapLogin("BEN")
	s.ldapLogin(" ben").get("/api/v2/who").want(t, http.StatusOK, "ben operator")
	s.ldapLogin("cy").get("/account").want(t, http.StatusOK, "member", "cn=shop")
	admin.get("/access").want(t, http.StatusOK, "LDAP")
	s.wantLogged("account made", "ben", "operator, by LDAP")
	s.wantLogged(model.ActionLogin, "", "by LDAP")
	b.post("/account/password", "old", ldapPassword, "password", password, "again", password).want(t, http.StatusUnprocessableEntity)
	admin.post("/access/people/ben/password").want(t, http.StatusUnprocessableEntity)

	for _, c := range [][2]string{{"ben", ""}, {"ben", "wrong"}, {"ben", password}, {"b*", ldapPassword}, {"ben)(uid=*", ldapPassword}, {"nobody", ldapPassword}, {"twin", ldapPassword}, {"ana", ldapPassword}, {"eve", ldapPassword}} {
		s.refused(c[0], c[1], wrongLogin)
	}
	s.wantLogged("login failed", "twin", "several entries")
	s.refused("guest", ldapPassword, "None of your LDAP groups")
	s.refused("system", ldapPassword, "reserved")

	// The account follows the entry, not the name.
	d.Set(ben, "uid", "benjamin")
	s.ldapLogin("benjamin").get("/api/v2/who").want(t, http.StatusOK, "ben operator")
	successor := d.AddUser("successor", ldapPassword)
	d.Set(successor, "uid", "ben")
	d.AddGroup("staff", successor)
	s.refused("ben", ldapPassword, "belongs to another account")
	admin.post("/access/people/ben/remove").want(t, http.StatusSeeOther)
	s.refused("benjamin", ldapPassword, "removed your access")
	s.ldapLogin("ben").get("/api/v2/who").want(t, http.StatusOK, "ben viewer")
	b.get("/api/v2/who").want(t, http.StatusUnauthorized)

	for range 10 {
		s.browser().post("/login", "name", "cy", "password", "wrong")
	}
	s.refused("CY", ldapPassword, "Too many attempts")
}

func TestLDAPRefreshUpdatesRights(t *testing.T) {
	d := ldaptest.Start(t)
	dn := map[string]string{}
	for _, name := range []string{"deleted", "locked", "demoted", "moved", "stays"} {
		dn[name] = d.AddUser(name, ldapPassword)
	}
	ops := d.AddGroup("ops", dn["deleted"], dn["locked"], dn["demoted"], dn["moved"], dn["stays"])
	shop := d.AddGroup("shop", dn["demoted"], dn["stays"])
	d.AddGroup("staff", dn["demoted"])
	s := ldapSite(t, d, func(*directory.Config) {})
	s.first()
	sessions, tokens := map[string]*browser{}, map[string]string{}
	for name := range dn {
		sessions[name] = s.ldapLogin(name)
		tokens[name] = sessions[name].post("/account/tokens", "name", "CI", "scope", "admin").secret(t)
	}
	want := func(name string, status int, texts ...string) {
		t.Helper()
		sessions[name].get("/api/v2/who").want(t, status, texts...)
		s.browser().do(http.MethodGet, "/api/v2/who", nil, "Authorization", "Bearer "+tokens[name]).want(t, status, texts...)
	}

	d.Stop()
	if err := s.access.RefreshLDAP(t.Context(), time.Now()); err == nil {
		t.Error("the refresh succeeds during an outage, want an error")
	}
	want("stays", http.StatusOK, "operator")
	for _, name := range []string{"stays", "nobody", "ana"} {
		s.refused(name, ldapPassword, unavailable)
		s.refused(name, "", wrongLogin)
	}
	s.browser().post("/login", "name", "ana", "password", password).want(t, http.StatusSeeOther)
	d.Resume()

	d.Delete(dn["deleted"])
	d.Set(dn["locked"], "pwdAccountLockedTime", "000001010000Z")
	d.Set(ops, "member", dn["locked"], dn["moved"], dn["stays"])
	d.Set(shop, "member", dn["stays"])
	d.Do(func(c *ldap.Conn) error {
		return c.ModifyDN(ldap.NewModifyDNRequest(dn["moved"], "cn=moved", true, ldaptest.Groups))
	})
	if err := s.access.RefreshLDAP(t.Context(), time.Now()); err != nil {
		t.Fatal(err)
	}
	want("deleted", http.StatusUnauthorized)
	want("locked", http.StatusUnauthorized)
	want("moved", http.StatusUnauthorized)
	want("demoted", http.StatusOK, "viewer")
	want("stays", http.StatusOK, "operator")
	s.refused("locked", ldapPassword, wrongLogin)
	s.wantLogged("role changed", "locked", "to none, by LDAP: the account is disabled")
	s.wantLogged("teams changed", "demoted", "from [shop] to []")
}

func TestLDAPRefreshRevokesLastAdministrator(t *testing.T) {
	d := ldaptest.Start(t)
	dn := d.AddUser("ben", ldapPassword)
	d.AddGroup("admins", dn)
	s := ldapSite(t, d, func(*directory.Config) {})
	ben := s.ldapUser("ben")
	d.Delete(dn)
	s.refresh("")
	ben.wantRole("")
}

func TestLDAPRefreshRevokesMembers(t *testing.T) {
	d := ldaptest.Start(t)
	dn := d.AddUser("cy", ldapPassword)
	d.AddGroup("shop", dn)
	s := ldapSite(t, d, func(*directory.Config) {})
	cy := s.ldapUser("cy")
	s.refresh("")
	cy.wantRole("member")
	d.Set(dn, "pwdAccountLockedTime", "000001010000Z")
	s.refresh("")
	cy.wantRole("")
}

func TestMissingLDAPBaseSuspendsUsers(t *testing.T) {
	for _, key := range []string{"user_base", "group_base"} {
		t.Run(key, func(t *testing.T) {
			d := ldaptest.Start(t)
			benDN, cyDN, danDN := d.AddUser("ben", ldapPassword), d.AddUser("cy", ldapPassword), d.AddUser("dan", ldapPassword)
			admins := d.AddGroup("admins", benDN, cyDN, danDN)
			d.AddGroup("staff", cyDN)
			var base *directory.DN
			s := ldapSite(t, d, func(c *directory.Config) {
				c.GroupBase = ldaptest.Groups
				base = map[string]*directory.DN{"user_base": &c.UserBase, "group_base": &c.GroupBase}[key]
			})
			ben, cy, dan := s.ldapUser("ben"), s.ldapUser("cy"), s.ldapUser("dan")
			right := *base
			*base = "ou=missing," + right
			s.refresh("ou=missing")
			ben.wantRole("")
			s.refused("ben", ldapPassword, unavailable)

			d.Set(admins, "member", benDN)
			*base = right
			s.refresh("")
			ben.wantRole("administrator")
			cy.wantRole("viewer")
			dan.wantRole("")

			// What was lost during the suspension does not come back with the group.
			d.Set(admins, "member", cyDN, danDN)
			s.refresh("")
			s.ldapLogin("dan")
			cy.useToken().want(t, http.StatusOK, "cy viewer")
			dan.wantRole("")
		})
	}
}

func TestRemovingLDAPRevokesItsUsers(t *testing.T) {
	d := ldaptest.Start(t)
	d.AddGroup("ops", d.AddUser("ben", ldapPassword))
	s := ldapSite(t, d, func(*directory.Config) {})
	admin, b := s.first(), s.ldapLogin("ben")
	token := b.post("/account/tokens", "name", "CI", "scope", "admin").secret(t)
	restarted, err := auth.New(s.db, slog.New(slog.DiscardHandler), auth.Options{})
	if err == nil {
		err = restarted.RefreshLDAP(t.Context(), time.Now())
	}
	if err != nil {
		t.Fatal(err)
	}
	s.handler = restarted.Guard(http.NotFoundHandler())
	server := httptest.NewServer(s.handler)
	defer server.Close()
	s.url, admin.url, b.url = server.URL, server.URL, server.URL
	admin.get("/api/v2/who").want(t, http.StatusNotFound)
	b.get("/api/v2/who").want(t, http.StatusUnauthorized)
	s.browser().do(http.MethodGet, "/api/v2/who", nil, "Authorization", "Bearer "+token).want(t, http.StatusUnauthorized)
	s.wantLogged("role changed", "ben", "LDAP is not configured")
}

func TestUnverifiedLDAPUsersAreSuspendedAfterADay(t *testing.T) {
	for want, cause := range map[string]func(*ldaptest.Server){
		"Invalid Credentials":  func(d *ldaptest.Server) { d.Set(d.Config().BindDN, "userPassword", "another") },
		"pwdAccountLockedTime": func(d *ldaptest.Server) { d.Hide("pwdAccountLockedTime") },
		"connecting to":        (*ldaptest.Server).Stop,
	} {
		t.Run(want, func(t *testing.T) {
			d := ldaptest.Start(t)
			d.AddGroup("admins", d.AddUser("ben", ldapPassword))
			s := ldapSite(t, d, func(*directory.Config) {})
			storetest.Exec(t, s.access.DB, "INSERT INTO people (name, role, password, made) VALUES ('local', 'administrator', '', 0)")
			ben, start := s.ldapUser("ben"), time.Now()
			refresh := func(hours time.Duration, role string) {
				t.Helper()
				if err := s.access.RefreshLDAP(t.Context(), start.Add(hours*time.Hour)); err == nil || !strings.Contains(err.Error(), want) {
					t.Errorf("expected an error with %q, got %v", want, err)
				}
				ben.wantRole(role)
			}
			cause(d)
			refresh(0, "administrator")
			refresh(23, "administrator")
			refresh(24, "")
			refresh(25, "")
			s.wantLogged("role changed", "ben", "not verified for 24 hours")
			switch want {
			case "pwdAccountLockedTime":
				s.ldapLogin("ben")
				refresh(26, "administrator")
				refresh(50, "")
			case "connecting to":
				d.Resume()
				s.refresh("")
				ben.wantRole("administrator")
			}
		})
	}
}

func TestLDAPOutageLeavesTheOnlyAdministratorsTheirAccess(t *testing.T) {
	d := ldaptest.Start(t)
	d.AddGroup("admins", d.AddUser("ben", ldapPassword))
	d.AddGroup("staff", d.AddUser("eva", ldapPassword))
	s := ldapSite(t, d, func(*directory.Config) {})
	ben, eva := s.ldapUser("ben"), s.ldapUser("eva")

	d.Stop()
	for _, after := range []time.Duration{0, 48 * time.Hour} {
		if err := s.access.RefreshLDAP(t.Context(), time.Now().Add(after)); err == nil {
			t.Error("expected the refresh to report the outage")
		}
	}
	ben.wantRole("administrator")
	eva.wantRole("")
}
