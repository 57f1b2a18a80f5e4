package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"

	"volant/controller/inspect/check"
)

// missingImports has one problem for each playbook, in the line with the comment.
const missingImports = `-- tasks.yml --
- hosts: all
  tasks:
    - import_tasks: absent.yml # here
-- nested.yml --
- hosts: all
  tasks:
    - import_tasks: tasks/outer.yml
-- tasks/outer.yml --
- debug:
- import_tasks: absent.yml # here
-- handlers.yml --
- hosts: all
  handlers:
    - import_tasks: absent.yml # here
-- playbook.yml --
- hosts: all
- import_playbook: absent.yml # here
-- import_role.yml --
- hosts: all
  tasks:
    - import_role: {name: absent} # here
-- tasks_from.yml --
- hosts: all
  tasks:
    - import_role: {name: app, tasks_from: absent} # here
-- vars_from.yml --
- hosts: all
  tasks:
    - import_role: {name: app, vars_from: absent} # here
-- roles.yml --
- hosts: all
  roles:
    - app
    - absent # here
-- invalid_role.yml --
- hosts: all
  roles:
    - invalid # here
-- dependency.yml --
- hosts: all
  roles: [dependent]
-- roles/app/tasks/main.yml --
- debug:
-- roles/invalid/vars/main.yml --
- a list
-- roles/dependent/meta/main.yml --
dependencies:
  - app
  - absent # here
`

func TestCheckGivesTheLineOfAnImportThatFails(t *testing.T) {
	archive, dir := txtar.Parse([]byte(missingImports)), t.TempDir()
	if err := txtar.Write(archive, dir); err != nil {
		t.Fatal(err)
	}
	t.Setenv("HOME", dir)
	out, _ := called(t, "check", "--json", dir)
	var report check.Report
	if err := json.Unmarshal([]byte(out), &report); err != nil {
		t.Fatalf("%v in %s", err, out)
	}
	if want := strings.Count(missingImports, "# here"); len(report.Problems) != want {
		t.Errorf("expected %d problems, got %v", want, report.Problems)
	}
	for _, problem := range report.Problems {
		content, err := os.ReadFile(filepath.Join(dir, strings.TrimPrefix(problem.File, dir)))
		if err != nil || !strings.HasSuffix(strings.Split(string(content), "\n")[problem.Line-1], "# here") {
			t.Errorf("expected the line of the import, got %+v", problem)
		}
	}
}
