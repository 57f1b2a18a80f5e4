package playbookcmd

import (
	"strings"
	"testing"

	"volant/controller/report/record"
)

func TestEffectiveListingHasTheConnectionKeywordsOfPlays(t *testing.T) {
	p := newServerProject(t, nil)
	digest := func(keyword, plays string) string {
		p.checkOut(map[string]string{"hosts": "a number=2222\n", "site.yml": strings.ReplaceAll(plays, "{h", "{hosts: a")})
		l := p.list([]string{record.EffectiveVariables})
		return digestOf(l.Hosts, l.Values, record.ConnectionPrefix+keyword+record.PlaySuffix, "a")
	}

	for _, c := range []struct {
		keyword, before, after string
		same                   bool
	}{
		{"port", "[{h}]", "[{h, port: 2222}]", false},
		{"port", "[{h, port: 22}]", "[{h, port: 2222}]", false},
		{"port", "[{h}, {h, port: 2222}]", "[{h, port: 2222}]", false},
		{"port", "[{h, port: 22, vars_files: ['{{ fact.x }}']}]", "[{h, port: 2222, vars_files: ['{{ fact.x }}']}]", false},
		{"port", "[{h, port: '{{ number }}'}]", "[{h, port: 2222}]", true},
		{"port", "[{h}]", "[{h}, {h}]", true},
		{"remote_user", "[{h, remote_user: root}]", "[{h, remote_user: deploy}]", false},
		{"connection", "[{h}]", "[{h, connection: local}]", false},
	} {
		if same := digest(c.keyword, c.before) == digest(c.keyword, c.after); same != c.same {
			t.Errorf("expected %s and %s to have the same %s: %t", c.before, c.after, c.keyword, c.same)
		}
	}
}
