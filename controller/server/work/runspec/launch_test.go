package runspec

import (
	"testing"
)

func TestWithinIntersectsPatterns(t *testing.T) {
	for _, c := range [][3]string{
		{"", "", ""},
		{"web", "", "web"},
		{"", "web1,web2", "web1,web2"},
		{"web", "web1", "web,&~^(web1)$"},
		{"", "web[0:2]", "web[0:2]"},
		{"web", "web1, db*.x", `web,&~^(web1|db.*\.x)$`},
		{"web", "!web3", "web,!web3"},
		{"web:db", "web1:db?", "web,db,&~^(web1|db.)$"},
		{"web", "~web[12]", "web,&~^((?:web[12]).*)$"},
	} {
		if got, err := Within(c[0], c[1]); got != c[2] || err != nil {
			t.Errorf("%s within %s: %s, %v; want %s", c[1], c[0], got, err, c[2])
		}
	}
	for _, c := range [][2]string{{"", ","}, {"web", " "}, {"web", " , "}, {"web", "web[0]"}, {"", "@/etc/passwd"}, {"web", "!a:@/etc/passwd"}, {"", "&@/etc/passwd"}, {"web", "a &@/etc/passwd"}} {
		if got, err := Within(c[0], c[1]); err == nil {
			t.Errorf("%q within %q: %s", c[1], c[0], got)
		}
	}
}
