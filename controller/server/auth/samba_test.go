package auth_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/go-ldap/ldap/v3"

	"volant/controller/server/auth/directory"
	"volant/internal/testkit/ldaptest"
	"volant/internal/testkit/testneed"
)

func TestActiveDirectory(t *testing.T) {
	testneed.SystemTier(t)
	d := ldaptest.StartSamba(t)
	d.Tool("domain", "passwordsettings", "set", "--complexity=off", "--min-pwd-length=1", "--account-lockout-threshold=2")
	addGroup := func(name string, members ...string) string {
		dn := "cn=" + name + "," + ldaptest.Groups
		d.Add(dn, map[string][]string{"objectClass": {"group"}, "member": members})
		return dn
	}
	addUser := func(name, parent string) string { return d.AddAccount(name, parent, ldapPassword) }
	// unit adds an organizational unit with a function that hides an attribute of its entries from all users.
	unit := func(name string) (dn string, hide func(guid string)) {
		dn = "ou=" + name + "," + ldaptest.Users
		d.Add(dn, map[string][]string{"objectClass": {"organizationalUnit"}})
		return dn, func(guid string) { d.Tool("dsacl", "set", "--objectdn="+dn, "--sddl=(OD;CI;RP;"+guid+";;AU)") }
	}
	activeDirectory := func(c *directory.Config) {
		c.UserFilter, c.NameAttribute, c.IDAttribute = "(&(objectCategory=person)(objectClass=user))", "sAMAccountName", "objectGUID"
	}
	move := func(dn, parent string) {
		name, _, _ := strings.Cut(dn, ",")
		d.Do(func(c *ldap.Conn) error { return c.ModifyDN(ldap.NewModifyDNRequest(dn, name, true, parent)) })
	}
	admins := addGroup("admins", addUser("founder", ldaptest.Users))
	join := func(group string, members ...string) {
		request := ldap.NewModifyRequest(group, nil)
		request.Add("member", members)
		d.Do(func(c *ldap.Conn) error { return c.Modify(request) })
	}

	t.Run("the manual's example", func(t *testing.T) {
		s := ldapSite(t, d, func(c *directory.Config) {
			activeDirectory(c)
			c.BindDN, c.GroupBase, c.GroupFilter = "volant@example.com", ldaptest.Groups, "(member:1.2.840.113556.1.4.1941:={dn})"
		})
		nested := addGroup("nested", addUser("other", ldaptest.Users))
		join(admins, nested)
		dn, users := map[string]string{}, map[string]ldapUser{}
		for _, name := range []string{"disabled", "expired", "deleted", "moved", "locked", "stays"} {
			dn[name] = addUser(name, ldaptest.Users)
			join(nested, dn[name])
			users[name] = s.ldapUser(name)
		}
		d.Set(dn["disabled"], "userAccountControl", "514")
		d.Set(dn["expired"], "accountExpires", "132223104000000000") // 2020-01-01
		d.Delete(dn["deleted"])
		move(dn["moved"], ldaptest.Groups)
		s.refused("locked", "wrong", wrongLogin)
		s.refused("locked", "wrong again", wrongLogin)
		s.refresh("")
		for _, name := range []string{"disabled", "expired", "deleted", "moved"} {
			users[name].wantRole("")
			s.refused(name, ldapPassword, wrongLogin)
		}
		s.refused("locked", ldapPassword, wrongLogin)
		users["locked"].wantRole("administrator") // anyone can cause a lockout
		users["stays"].wantRole("administrator")
	})

	for _, c := range []struct{ attribute, guid, disabled string }{
		{"userAccountControl", "bf967a68-0de6-11d0-a285-00aa003049e2", "514"},
		{"accountExpires", "bf967915-0de6-11d0-a285-00aa003049e2", "132223104000000000"},
	} {
		t.Run("unreadable "+c.attribute, func(t *testing.T) {
			s := ldapSite(t, d, activeDirectory)
			local := s.first()
			hardened, hide := unit(c.attribute)
			goneName, staysName := "gone"+strings.ToLower(c.attribute[:4]), "stays"+strings.ToLower(c.attribute[:4])
			goneDN, staysDN := addUser(goneName, hardened), addUser(staysName, hardened)
			join(admins, goneDN, staysDN)
			gone, stays := s.ldapUser(goneName), s.ldapUser(staysName)
			hide(c.guid)
			d.Set(goneDN, c.attribute, c.disabled)

			remedy := "grant ldap.bind_dn read access to " + c.attribute
			s.refresh(remedy)
			gone.wantRole("")
			stays.wantRole("")
			stays.useToken().want(t, http.StatusUnauthorized, "suspended")
			s.wantLogged("role changed", staysName, remedy)
			local.get("/access").want(t, http.StatusOK)

			// The domain controller decides about a login, which is valid until the next refresh.
			s.refused(goneName, ldapPassword, wrongLogin)
			s.ldapLogin(staysName).get("/access").want(t, http.StatusOK)
			s.refresh(remedy)
			gone.wantRole("")
			stays.wantRole("")

			move(goneDN, ldaptest.Users) // where the attribute is readable
			move(staysDN, ldaptest.Users)
			s.refresh("")
			stays.wantRole("administrator")
			gone.useToken().want(t, http.StatusUnauthorized, "deleted")
			gone.wantRole("")
		})
	}

	t.Run("unreadable memberOf", func(t *testing.T) {
		s := ldapSite(t, d, activeDirectory)
		hardened, hide := unit("memberOf")
		join(admins, addUser("ben", hardened))
		ben := s.ldapUser("ben")
		hide("bf967991-0de6-11d0-a285-00aa003049e2")
		s.refresh("")
		ben.wantRole("")
		s.refused("ben", ldapPassword, "None of your LDAP groups")
	})
}
