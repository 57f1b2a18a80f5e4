package settings

import (
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/server/setup/jobs"
)

func TestLDAPSettingsAreValidated(t *testing.T) {
	const valid = "ldap:\n  url: ldaps://a\n  bind_dn: volant@example.com\n  bind_password_file: secret\n  user_base: dc=example\n"
	dir := write(t, valid)
	if s, err := Read(dir); err != nil || s.LDAP.PasswordFile != filepath.Join(dir, "secret") {
		t.Errorf("got %v, want a password file in the data directory", err)
	}
	for text, want := range map[string]string{
		"ldap: {}":                                                 "ldap.url requires",
		"ldap: {url: 'ldap://a'}":                                  "ldap.bind_dn",
		"ldap:\n  url: [ldap://a, http://b]":                       "server.yml:2:",
		"ldap: {url: 'ldaps://a/dc=example'}":                      "expected ldaps://",
		"ldap: {user_base: people}":                                "not a distinguished name",
		valid + "  user_filter: uid=a":                             "server.yml:6:",
		valid + "  user_filter: (uid={name})":                      "cannot contain a placeholder",
		valid + "  name_attribute: uid)(a":                         "not the name of an attribute",
		valid + "  group_filter: (member={dn})":                    "requires ldap.group_base",
		valid + "  group_base: dc=example\n  group_filter: (cn=*)": "must contain {dn} or {name}",
		valid + "  groups: {ops: boss}":                            "not one of the roles",
		valid + "  refresh: 2d":                                    "between 1s and 1d",
	} {
		if _, err := Read(write(t, text)); err == nil || !strings.Contains(jobs.Line(err), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}
