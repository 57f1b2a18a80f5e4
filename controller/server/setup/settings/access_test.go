package settings

import (
	"reflect"
	"strings"
	"testing"

	"volant/controller/server/setup/jobs"
)

func TestAccessErrors(t *testing.T) {
	const shop = "groups: {devs: [ana]}\nprojects:\n  shop:\n    path: /srv/shop\n    access: "
	for text, want := range map[string]string{
		shop + "{}": "",
		shop + "{view: devs, jobs: {deploy: {run: [devs]}}}":                                           "",
		"teams: {ops: {oidc: ops}}\noidc: {issuer: 'https://a', client_id: b}\n" + shop + "{run: ops}": "",
		shop:                                     "server.yml:5:12: projects.shop.access must be a mapping",
		shop + "{view: }":                        `the team "" is not defined`,
		shop + "{jobs: {deploy: {run: dev}}}":    `server.yml:5:35: projects.shop.access: the team "dev" is not defined under teams or groups, did you mean "devs"?`,
		shop + "{jobs: {deploy: {adhoc: devs}}}": "Unknown setting projects.shop.access.jobs.deploy.adhoc",
		shop + "{jobs: {'': {run: devs}}}":       "empty job name",
		shop + "{}\nteams: {devs: {oidc: a}}":    "server.yml:6:15: teams.devs is also defined under groups",
		"teams: {ops: {ldap: }}":                 "empty name or entry",
	} {
		if _, err := Read(write(t, text)); (err == nil) != (want == "") || err != nil && !strings.Contains(jobs.Line(err), want) {
			t.Errorf("%s: got %s, want %q", text, jobs.Line(err), want)
		}
	}
}

// A reload compares settings, and must not take a line that moved for a change.
func TestAccessIsEqualOnOtherLines(t *testing.T) {
	const text = "teams: {ops: {users: ana}}\nprojects: {shop: {path: /srv/shop, access: {run: ops}}}"
	a, aerr := Read(write(t, text))
	b, berr := Read(write(t, "\n"+text))
	if aerr != nil || berr != nil || !reflect.DeepEqual(a.Projects, b.Projects) || !reflect.DeepEqual(a.Teams, b.Teams) {
		t.Errorf("expected equal settings, got %+v (%v) and %+v (%v)", a, aerr, b, berr)
	}
}
