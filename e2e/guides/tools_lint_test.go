package guides

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/e2e/harness"
)

// faultyProject has a playbook for each way in which ansible-lint reads a failed syntax check, and
// one that fails only its own rules.
var faultyProject = map[string]string{
	"module.yml":                 "- hosts: all\n  tasks:\n    - no_such_module: {}\n",
	"keyword.yml":                "- hosts: all\n  task: []\n",
	"role.yml":                   "- hosts: all\n  roles: [absent]\n",
	"import.yml":                 "- hosts: all\n  tasks:\n    - import_tasks: absent.yml\n",
	"block.yml":                  "- hosts: all\n  tasks: {a: b}\n",
	"style.yml":                  "- hosts: all\n  tasks:\n    - shell: echo {{x}}\n",
	"roles/wrong/tasks/main.yml": "- command: date\n  shell: date\n",
}

func TestRealToolsLint(t *testing.T) {
	if !withRealTools(t) {
		return
	}
	for installed, otherBehavior := range map[string]string{"2.16": "2.16", "2.19": "2.22", "2.22": "auto"} {
		t.Run(installed, func(t *testing.T) {
			s := newShell(t, harness.ProjectWith(t, nil))
			s.activate(installed)
			for name, text := range faultyProject {
				s.write("~/faulty/"+name, text)
			}
			lint := func(variables string) string {
				out, code := s.run("(cd ~/faulty && " + variables + " ansible-lint --offline -q -f pep8 2>/dev/null | sort)")
				s.lab.Want(out, code, 2)
				return out
			}
			want := lint("")
			if strings.Count(want, "syntax-check[") < 5 {
				t.Fatalf("expected syntax errors among the findings:\n%s", want)
			}

			s.open("tools.md").only("ansible-lint").rest()
			for _, variables := range []string{"", "VOLANT_CORE_BEHAVIOR=" + otherBehavior} {
				if diff := cmp.Diff(want, lint(variables)); diff != "" {
					t.Errorf("the findings differ with the shims and %q (-ansible-core +Volant):\n%s", variables, diff)
				}
			}
			s.must("VOLANT_CORE_BEHAVIOR=" + otherBehavior + " ansible-lint --offline site.yml")
		})
	}
}
