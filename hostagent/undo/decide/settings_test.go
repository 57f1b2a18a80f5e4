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
		"requirepass X":                 true,
		"URL=mysql://app:X@db/shop":     true,
		"URL=mysql://app:same@X/shop":   false,
		"password=same\nhost=X":         false,
		"# password=X":                  false,
		"proxy_pass http://X;":          false,
		"password_file = /etc/X.passwd": false,
	} {
		old, now := strings.ReplaceAll(pattern, "X", "one"), strings.ReplaceAll(pattern, "X", "two")
		if _, got := NewPasswords([]byte(old), []byte(now)); got != want {
			t.Errorf("expected %t for %q, got %t", want, pattern, got)
		}
	}
	if _, replaced := NewPasswords([]byte("require_password = no"), []byte("require_password = yes")); replaced {
		t.Error("expected a switch not to count as a password")
	}
}
