package decide

import (
	"strings"
	"testing"
)

func TestUsersWhomSSHRefusesSinceTheRun(t *testing.T) {
	for _, c := range []struct{ old, now, want string }{
		{"DenyUsers ann", "DenyUsers ann bob\nDenyGroups guests", "bob guests"},
		{"AllowUsers ann bob", "AllowUsers ann", "bob"},
		{"AllowUsers ann", "AllowUsers ann bob", ""},
		{"AllowUsers ann", "", ""},
		{"DenyUsers ann", "", ""},
	} {
		if got := strings.Join(SSHDenies([]byte(c.old), []byte(c.now)), " "); got != c.want {
			t.Errorf("from %q to %q: expected %q, got %q", c.old, c.now, c.want, got)
		}
	}
}

func TestSettingsOfSSHThatALoginMayNeed(t *testing.T) {
	for _, c := range []struct {
		old, now string
		want     bool
	}{
		{"PasswordAuthentication no", "PasswordAuthentication yes", true},
		{"PasswordAuthentication no", "", true},
		{"PermitRootLogin no", "permitrootlogin=prohibit-password", true},
		{"UsePAM yes", "UsePAM no", true},
		{"", "DenyUsers bob", true},
		{"", "PubkeyAcceptedAlgorithms +ssh-rsa", true},
		{"Match User a\nPasswordAuthentication yes", "Match User b\nPasswordAuthentication yes", true},
		{"", "PasswordAuthentication no", false},
		{"PermitRootLogin yes", "PermitRootLogin prohibit-password", false},
		{"X11Forwarding yes", "# a comment\nPort 2222", false},
	} {
		if got := SSHAdmits([]byte(c.old), []byte(c.now)); got != c.want {
			t.Errorf("from %q to %q: got %t, want %t", c.old, c.now, got, c.want)
		}
	}
}

func TestGeneralSudoRulesConcernEveryone(t *testing.T) {
	for rule, want := range map[string]bool{
		"Defaults requiretty": true, "Defaults>root targetpw": true, "@includedir /etc/sudoers.d": true, "Cmnd_Alias A = /bin/sh": true,
		"Defaults:bob requiretty": false, "bob ALL=(ALL) ALL": false,
	} {
		if got := CompareRules([]byte(rule), nil).Everyone; got != want {
			t.Errorf("%s: got %t, want %t", rule, got, want)
		}
	}
}

func TestPasswordLoginStaysIfTheKeyStaysRevoked(t *testing.T) {
	admits := func(it *Item) { it.Admits = true }
	h := &Host{Logins: []string{"ops"}, Items: []Item{
		item("/keys keys credential", of("ops")), item("password ops", of("ops")), item("/deny.conf absent", admits), item("/etc/motd"),
	}}
	if got, want := kept(h), "/keys ops /deny.conf"; got != want {
		t.Errorf("kept %q, want %q", got, want)
	}
}

func TestNewUserWhoStaysIsLockedUnlessNeeded(t *testing.T) {
	user := item("user ann new blocked", of("ann"), func(it *Item) { it.Password = true })
	for name, c := range map[string]struct {
		host Host
		want bool
	}{
		"it stays":        {Host{Items: []Item{user}}, true},
		"in a lockout":    {Host{Items: []Item{user}, Options: Options{Lockout: true}}, true},
		"it is kept":      {Host{Items: []Item{item("user ann new kept")}}, false},
		"it is removed":   {Host{Items: []Item{item("user ann new")}}, false},
		"it is not new":   {Host{Items: []Item{item("user ann blocked")}}, false},
		"it is the login": {Host{Items: []Item{user}, Logins: []string{"ops", "ann"}}, false},
		"the only way in": {Host{Items: []Item{user, item("/keys keys credential revoked", of("root"))}}, false},
	} {
		if got := Decide(&c.host).Items[0].Lock; got != c.want {
			t.Errorf("%s: got Lock = %t, want %t", name, got, c.want)
		}
	}
}
