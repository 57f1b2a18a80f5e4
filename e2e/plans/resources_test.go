package plans

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestPlanNamesDestinationsAndWhatIsNew(t *testing.T) {
	t.Parallel()
	s := localSite(t)
	s.File("templates/app.j2", "port 80\n")
	s.File("files/tree/a", "a\n")
	s.File("files/tree/sub/b", "b\n")
	s.put("h1/mode", "old\n")
	if err := os.Chmod(filepath.Join(s.root, "h1/mode"), 0o644); err != nil {
		t.Fatal(err)
	}
	s.File("site.yml", `
- hosts: h1
  gather_facts: false
  tasks:
  - template: {src: app.j2, dest: "{{ dir }}/mode", mode: "0664"}
  - template: {src: app.j2, dest: "{{ dir }}/private", mode: "0600"}
  - template: {src: app.j2, dest: "{{ dir }}", mode: "0644"}
  - copy: {src: tree, dest: "{{ dir }}"}
  - user: {name: volant-missing}
  - user: {name: root, comment: other}
  - group: {name: volant-missing}
`)
	var got []string
	for _, r := range s.report(2).Resources() {
		got = append(got, r.Action.Sign()+" "+r.Kind+" "+strings.TrimPrefix(r.Name, s.root))
		if strings.HasSuffix(r.Name, "/mode") && r.Attributes != "mode 0644 -> 0664" {
			t.Errorf("expected the change of the mode, got %q", r.Attributes)
		}
	}
	want := []string{
		"~ file /h1/mode", "+ file /h1/private", "+ file /h1/app.j2", "~ directory /h1/tree", "+ user volant-missing", "~ user root", "+ group volant-missing",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("unexpected resources (-want +got):\n%s", diff)
	}
}

func TestPlanHasColorsOnlyOnRequestOrOnATerminal(t *testing.T) {
	t.Parallel()
	s := localSite(t)
	s.File("site.yml", `[{hosts: h1, gather_facts: false, tasks: [{file: {path: "{{ dir }}/new", state: directory}}]}]`)
	for _, step := range []struct {
		variable string
		colored  bool
	}{{"TERM=xterm", false}, {"ANSIBLE_FORCE_COLOR=1", true}, {"NO_COLOR=1", false}} {
		s.Env = append(s.Env, step.variable)
		out := s.volant("plan site.yml", 0, "+ directory")
		if strings.Contains(out, "\x1b[0;32m+ directory\x1b[0m") != step.colored {
			t.Errorf("after %s: expected colors to be %v, got %q", step.variable, step.colored, out)
		}
	}
}
