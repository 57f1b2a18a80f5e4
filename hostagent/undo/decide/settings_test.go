package decide

import (
	"strings"
	"testing"
)

func TestOnlyPasswordsCountAsReplaced(t *testing.T) {
	for pattern, want := range map[string]bool{
		"password=X":                    true,
		"  db_password: 'X'":            true,
		`"secret": "X",`:                true,
		"define('DB_PASSWORD', 'X');":   true,
		"'password' => 'X',":            true,
		"DB_PASS=X":                     true,
		"user shop on >X ~*":            true,
		"PASSWORD=${X}":                 false,
		"secret /etc/X":                 false,
		"requirepass X":                 true,
		"URL=mysql://app:X@db/shop":     true,
		"URL=mysql://app:same@X/shop":   false,
		"password=same\nhost=X":         false,
		"# password=X":                  false,
		"proxy_pass http://X;":          false,
		"password_file = /etc/X.passwd": false,
	} {
		old, now := strings.ReplaceAll(pattern, "X", "one"), strings.ReplaceAll(pattern, "X", "two")
		if got := ReplacesPassword("env", []byte(old), []byte(now)); got != want {
			t.Errorf("expected %t for %q, got %t", want, pattern, got)
		}
	}
	if ReplacesPassword("env", []byte("require_password = no"), []byte("require_password = yes")) {
		t.Error("expected a switch not to count as a password")
	}
}

func TestPasswordInSourceCodeIsQuoted(t *testing.T) {
	for start, want := range map[string]bool{"PASSWORD = '": true, "password = form.": false, "Your password ": false} {
		if got := ReplacesPassword("app.py", []byte(start+"old"), []byte(start+"new")); got != want {
			t.Errorf("%q: expected %t", start, want)
		}
	}
}

func TestChangedStorageOption(t *testing.T) {
	for _, c := range []struct{ old, now, want string }{
		{"appendonly no", "appendonly yes", "appendonly"},
		{"", "appendonly no", ""},
		{"save 900 1", `save ""`, "save"},
		{"save 900 1", "save 60 1", ""},
		{"", "lower-case-table-names = 1", "lower_case_table_names"},
		{"datadir=/a", "datadir = /b", "datadir"},
		{"datadir=/a", "datadir = '/a/' # as before", ""},
		{"", "datadir=/var/lib/mysql", ""},
		{"", "# plugin_load_add=x\nmax_connections=9", ""},
	} {
		if got := ChangedStorageOption([]byte(c.old), []byte(c.now)); got != c.want {
			t.Errorf("from %q to %q: got %q, want %q", c.old, c.now, got, c.want)
		}
	}
}
