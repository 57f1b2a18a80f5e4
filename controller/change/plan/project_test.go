package plan

import "testing"

func TestEnvironmentHasTheSameNamesEverywhere(t *testing.T) {
	for _, dir := range []string{"/home/ana/.cache/volant/environments/1-arm64", "/project/.cache/1-amd64"} {
		p := Project{Dir: "/project", Roots: []string{dir + "/roles"}, Environment: []string{dir + "/roles", dir}}
		if got, want := p.Name(dir+"/roles/web/tasks/main.yml"), "(installed)/web/tasks/main.yml"; got != want {
			t.Errorf("%s: expected the name %s, got %s", dir, want, got)
		}
		if got, want := string(p.portable([]byte(dir+"/bin/python3"))), "\x00/bin/python3"; got != want {
			t.Errorf("%s: expected the text %q, got %q", dir, want, got)
		}
	}
}
