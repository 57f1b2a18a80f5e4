package plans

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/e2e/harness"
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
	s.Env = slices.DeleteFunc(s.Env, func(variable string) bool { return strings.Contains(strings.Split(variable, "=")[0], "COLOR") })
	for _, tc := range []struct {
		variable          string
		terminal, colored bool
	}{
		{"TERM=xterm", false, false},
		{"TERM=xterm", true, true},
		{"ANSIBLE_FORCE_COLOR=1", false, true},
		{"NO_COLOR=1", true, false},
		{"ANSIBLE_NOCOLOR=1", true, false},
	} {
		var out bytes.Buffer
		cmd := exec.CommandContext(t.Context(), filepath.Join(s.Bin, "volant"), "plan", "site.yml")
		cmd.Env, cmd.Dir, cmd.Stdout = append(slices.Clip(s.Env), tc.variable), s.Home, &out
		user, program := harness.TerminalPair(t)
		if tc.terminal {
			cmd.Stdout = program
		}
		if err := errors.Join(cmd.Run(), program.Close()); err != nil {
			t.Fatal(err)
		}
		_, _ = out.ReadFrom(user) // a closed terminal ends with an error
		if got := out.String(); !strings.Contains(got, "+ directory") || strings.Contains(got, "\x1b[0;32m+ directory\x1b[0m") != tc.colored {
			t.Errorf("%+v: expected the directory with colors as listed, got %q", tc, got)
		}
	}
}
