package decide

import (
	"strings"
	"testing"
)

func TestSwitchedDatabases(t *testing.T) {
	for setting, want := range map[string]string{
		"DB_NAME=": "new", "define('DB_NAME', '": "new", "  database: ": "new", "URL=mysql://u:p@db:3306/": "new",
		"# DB_NAME=": "", "DB_USER=": "",
	} {
		got := SwitchedDatabases([]byte(setting+"old"), []byte(setting+"new"))
		if strings.Join(got, " ") != want {
			t.Errorf("%s: expected %q, got %q", setting, want, got)
		}
	}
}
