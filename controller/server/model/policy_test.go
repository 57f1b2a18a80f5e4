package model

import "testing"

func TestTeamMembership(t *testing.T) {
	team := Team{Users: []string{"ana"}, OIDC: []string{"ops"}, LDAP: []string{`CN=Ops\, EU, ou=groups,dc=x`, "admins"}}
	from := func(provider, group string) *User {
		return &User{Name: "ben", Provider: provider, Groups: []string{group}}
	}
	for u, want := range map[*User]bool{
		nil: false, {Name: "ana"}: true, {Name: "ana", Unconfirmed: true}: false, {Name: "ops"}: false,
		from(ProviderOIDC, "ops"): true, from(ProviderOIDC, "Ops"): false, from(ProviderOIDC, "admins"): false, from(ProviderOIDC, "ana"): false,
		from(ProviderLDAP, "ops"): false, from("", "ops"): false,
		from(ProviderLDAP, `cn=ops\2C eu,OU=Groups,DC=x`):   true,
		from(ProviderLDAP, `cn=ops\2C eu,ou=others,dc=x`):   false,
		from(ProviderLDAP, "cn=Admins,ou=groups,dc=x"):      true,
		from(ProviderLDAP, "ADMINS"):                        true,
		from(ProviderLDAP, "cn=all,ou=admins,dc=x"):         false,
		from(ProviderLDAP, `cn=admins\,old,ou=groups,dc=x`): false,
	} {
		if got := team.Has(u); got != want {
			t.Errorf("Has(%+v) = %v, want %v", u, got, want)
		}
	}
}

func TestPermissionsOfUsers(t *testing.T) {
	p := Policy{
		Teams: map[string]Team{"devs": {Users: []string{"ana"}}}, Open: []string{"open"},
		Restricted: map[string][]Grant{"closed": nil, "shop": {{Team: "devs", Job: "staging", Rights: RightRun}}},
	}
	const run = RightView | RightRun
	places := [][2]string{{"shop", "staging"}, {"shop", "live"}, {"closed", "site"}, {"open", "site"}, {"removed", "site"}, {"", ""}}
	for u, want := range map[*User][6]Rights{
		nil:                           {0, 0, 0, RightView, 0, RightView},
		{Name: "ana"}:                 {},
		{Name: "ana", Role: Member}:   {run},
		{Name: "ana", Role: Viewer}:   {run, 0, 0, RightView, 0, RightView},
		{Name: "ben", Role: Operator}: {0, 0, 0, AllRights, 0, AllRights},
		{Role: Administrator}:         {AllRights, AllRights, AllRights, AllRights, AllRights, AllRights},

		{Name: "ana", Role: Member, FullRole: Member, Scope: ScopeRead}: {RightView},
		{Role: Viewer, FullRole: Administrator, Scope: ScopeRead}:       {RightView, RightView, RightView, RightView, RightView, RightView},
	} {
		for i, at := range places {
			for right := RightView; right <= RightAdhoc; right <<= 1 {
				if got := p.Permissions(u).May(right, at[0], at[1]); got != (want[i]&right != 0) {
					t.Errorf("%+v on %v: may %s = %v, want only %q", u, at, right, got, want[i])
				}
			}
		}
	}
}
