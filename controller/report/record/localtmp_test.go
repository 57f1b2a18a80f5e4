package record

import "testing"

func TestDiffsLoseTheRandomDirectoryOfTemplates(t *testing.T) {
	const dir = "/root/.ansible/tmp/ansible-local-12ab/tmpx_1/"
	for diff, want := range map[string]string{
		`{"after_header":"` + dir + `a.j2"}`:      `{"after_header":"a.j2"}`,
		"from " + dir + "a.j2 and " + dir + "b":   "from a.j2 and b",
		"/srv/tmp/ansible-local-12ab/tmpx_1/a.j2": "a.j2",
		dir + "x" + dir + "a.j2":                  "a.j2",
		`"/srv/ansible-local-repo/tmpfiles/a.j2"`: `"/srv/ansible-local-repo/tmpfiles/a.j2"`,
	} {
		if got := string(withoutLocalTmp([]byte(diff))); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
