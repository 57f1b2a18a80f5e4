package pageflows

import (
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/ldaptest"
	"volant/internal/testkit/testwait"
)

const ldapSettings = `ldap:
  url: %s
  ca_file: %s
  bind_dn: %s
  bind_password_file: %s
  user_base: %s
  group_base: %s
  groups: {"*": viewer, %q: operator}
  refresh: 1s
teams: {leads: {ldap: [%q]}}
`

const countRuns = "- hosts: all\n  gather_facts: false\n  tasks: [shell: echo run >>~/runs]\n"

// logIn submits the login form with a new browser. It returns the page that follows.
func (s *site) logIn(t *testing.T, name, password string) (*harness.ServerClient, *harness.Tab) {
	t.Helper()
	jar, _ := cookiejar.New(nil) // never fails
	user := harness.NewServerClient(t, &http.Client{Jar: jar})
	return user, user.Open(s.url+"/login").Form("Log in").Fill("name", name).Fill("password", password).Submit()
}

func expectRefusal(t *testing.T, tab *harness.Tab, status int) {
	t.Helper()
	if tab.Status != status {
		t.Fatalf("expected status %d, got %d on %s:\n%s", status, tab.Status, tab.URL, tab.Text())
	}
}

func TestDirectoryDecidesWhoChangesHosts(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	directory := ldaptest.Start(t)
	entries := map[string]string{}
	for _, name := range []string{"olga", "lena", "vic"} {
		entries[name] = directory.AddUser(name, harness.ServerPassword)
	}
	operators, leads := directory.AddGroup("operators", entries["olga"], entries["lena"]), directory.AddGroup("leads", entries["lena"])
	c := directory.Config()
	l := harness.NewLab(t, "process", "1")
	s := newSite(l, countRuns, "approve: leads",
		fmt.Sprintf(ldapSettings, directory.LDAPS, c.CAFile, c.BindDN, c.PasswordFile, c.UserBase, ldaptest.Groups, operators, leads))
	expectRuns := func(want string) {
		t.Helper()
		l.Within("h1", "touch ~/runs && xargs <~/runs", want, 0)
	}

	_, refused := s.logIn(t, "olga", "another password")
	refused.Expect("Incorrect username or password.")
	olga, _ := s.logIn(t, "olga", harness.ServerPassword)
	lena, _ := s.logIn(t, "lena", harness.ServerPassword)
	vic, _ := s.logIn(t, "vic", harness.ServerPassword)
	if s.job(vic).Expect("requires the operator role").Offers("Run") {
		t.Error("expected no button for a viewer")
	}

	request := s.job(olga).Press("Run").AwaitState("Awaiting approval")
	if request.Offers("Approve") {
		t.Error("expected no approval by the requester")
	}

	// The approver leaves the team while her page is open.
	approval := lena.Open(request.URL.String()).Form("Approve")
	directory.Set(leads, "member", entries["vic"])
	testwait.Until(t, "the approver to lose her button", func() bool { return !lena.Open(request.URL.String()).Offers("Approve") })
	expectRefusal(t, approval.Submit(), http.StatusForbidden)
	olga.Open(request.URL.String()).AwaitState("Awaiting approval")
	expectRuns("")

	// An outage blocks logins, but those who are logged in keep their rights.
	directory.Set(leads, "member", entries["lena"])
	testwait.Until(t, "the approver to have her button again", func() bool { return lena.Open(request.URL.String()).Offers("Approve") })
	directory.Stop()
	_, refused = s.logIn(t, "olga", harness.ServerPassword)
	refused.Expect("The LDAP directory is unavailable")
	lena.Open(request.URL.String()).Press("Approve").AwaitState("Changed").Expect("by olga", "approved by lena")
	expectRuns("run")
	directory.Resume()

	// The requester is deleted while her form is open.
	launch := s.job(olga).Form("Run")
	directory.Delete(entries["olga"])
	olga.Open(s.url + "/runs").Await("Log in")
	expectRefusal(t, launch.Submit(), http.StatusUnauthorized)
	s.job(s.admin).ExpectNo("awaiting approval")
	expectRuns("run")
}
