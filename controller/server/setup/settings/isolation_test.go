package settings

import (
	"fmt"
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
)

func TestSeparatedTeamsNeedSeparateUsers(t *testing.T) {
	const two, runA, runB = "{a: [ana], b: [ben]}", "access: {run: a}", "access: {run: b}"
	for _, c := range []struct{ teams, bank, shop, refused string }{
		{two, runA, runB, "bank"},
		{two, runA + ", user: x", runB, "shop"},
		{two, runA + ", user: x", runB + ", user: x", "bank"},
		{two, runA + ", user: x", "", "shop"},
		{two, "access: {run: a, view: b}", "access: {run: b, view: a}", "bank"},
		{two, "access: {jobs: {j: {run: a}}}", "access: {jobs: {j: {run: b}}}", "bank"},
		{two, runA + ", trusted: true", runB, "shop"},

		{two, runA + ", user: x", runB + ", user: y", ""},
		{two, runA + ", trusted: true", runB + ", trusted: true", ""},
		{two, "access: {}", runB + ", user: y", ""},
		{two, "", "", ""},
		{two, "access: {run: a, approve: b}", "access: {run: [a, b], adhoc: a}", ""},
		{"{a: [ana]}", runA, runA, ""},
		{"{a: [ana]}", runA, "", ""},
	} {
		text := fmt.Sprintf("groups: %s\nprojects:\n  bank: {path: /bank, %s}\n  shop: {path: /shop, %s}\n", c.teams, c.bank, c.shop)
		_, err := Read(write(t, text))
		if (err == nil) != (c.refused == "") || (err != nil && !strings.Contains(err.Error(), "user: volant-"+c.refused)) {
			t.Errorf("%sgot %v, want a refusal of %q", text, err, c.refused)
		}
	}
}

func TestMembersCompareAsAccountsDo(t *testing.T) {
	s, err := Read(write(t, "groups: {a: [Dora]}\nteams: {b: {users: [' ＤＯＲＡ']}}\n"))
	if err != nil {
		t.Fatal(err)
	}
	if teams := s.Policy().TeamsOf(&model.User{Name: "dora"}); len(teams) != 2 {
		t.Errorf("dora is in %q, want both teams", teams)
	}
	for text, want := range map[string]string{
		"groups: {a: [Dora Lee]}":            `groups.a: "Dora Lee" cannot be the name of a user`,
		"teams: {a: {users: ['*']}}":         `teams.a.users: "*" cannot be the name of a user`,
		"teams: {a: {oidc: ['@gmail.com']}}": "anyone can get an address",
	} {
		if _, err := Read(write(t, text)); err == nil || !strings.Contains(jobs.Line(err), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func TestEntriesForGoogleMustMatchSomebody(t *testing.T) {
	const google = "oidc:\n  issuer: https://accounts.google.com\n  client_id: x\n  groups:\n    '@example.com': viewer\n"
	for text, want := range map[string]string{
		"    '*': viewer":                             `server.yml:6:5: oidc.groups: "*" would give a role to anyone`,
		"    '@gmail.com': viewer":                    "server.yml:6:5: oidc.groups: anyone can get an address",
		"    ops: viewer":                             `server.yml:6:5: oidc.groups: "ops" matches nobody`,
		"    example.com: viewer":                     `server.yml:6:5: oidc.groups: "example.com" matches nobody`,
		"    ana@example.com: viewer":                 `server.yml:6:5: oidc.groups: "ana@example.com" matches nobody`,
		"teams: {a: {oidc: developers}}":              `server.yml:6:12: teams.a.oidc: "developers" matches nobody`,
		"teams: {a: {oidc: '@example.org'}}":          "",
		"    example.org: viewer\n  groups_claim: hd": "",
	} {
		_, err := Read(write(t, google+text))
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(jobs.Line(err), want)) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}
