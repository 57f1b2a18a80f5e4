package main

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// escapingProject turns check mode off in every way. Each such task creates a file in out/.
var escapingProject = map[string]string{
	"site.yml": `- hosts: localhost
  gather_facts: false
  vars: {out: "{{ playbook_dir }}/out"}
  tasks:
    - {name: own, command: "touch {{ out }}/own", check_mode: no, no_log: true, register: own}
    - {name: templated, command: "touch {{ out }}/{{ item }}", check_mode: "{{ item }}", loop: [true, false]}
    - check_mode: false
      block:
        - {name: reads, stat: {path: /}, register: root}
        - {name: asserts, assert: {that: root.stat.exists}}
        - include_tasks: included.yml
    - include_tasks: applied.yml
    - include_tasks: {file: applied.yml, apply: {check_mode: false}}
    - include_tasks: "{{ 'dynamic' }}.yml"
    - {name: variable, command: "touch {{ out }}/variable", vars: {ansible_check_mode: false}}
    - {name: tagged, command: "touch {{ out }}/tagged", check_mode: false, tags: [never, rare]}
    - {name: notifies, debug: {msg: x}, changed_when: true, notify: handler}
  handlers:
    - {name: handler, command: "touch {{ out }}/handler", check_mode: false}
- hosts: localhost
  gather_facts: false
  check_mode: false
  roles: [web]
`,
	"included.yml":             `- {name: included, command: "touch {{ out }}/included"}`,
	"applied.yml":              `- {name: applied, command: "touch {{ out }}/applied"}`,
	"dynamic.yml":              `- {name: dynamic, command: "touch {{ out }}/dynamic", check_mode: false}`,
	"roles/web/tasks/main.yml": `- {name: role, command: "touch {{ playbook_dir }}/out/role"}`,
	"out/.keep":                "",
}

func writeEscapingProject(t *testing.T) (dir string) {
	t.Helper()
	dir = t.TempDir()
	for name, text := range escapingProject {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestStrictCheckSkipsTasksThatLeaveCheckMode(t *testing.T) {
	dir := writeEscapingProject(t)
	t.Setenv("HOME", t.TempDir())
	run := func(args ...string) (created []string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), os.Args[0], append([]string{"playbook", filepath.Join(dir, "site.yml")}, args...)...)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v:\n%s", err, out)
		}
		created, _ = filepath.Glob(filepath.Join(dir, "out", "[^.]*")) // the pattern is valid
		return created
	}
	t.Setenv("VOLANT_STRICT_CHECK", "true")
	if created := run("--check"); len(created) > 0 {
		t.Errorf("a strict check run must create nothing, got %v", created)
	}
	out, _ := called(t, "runs", "show", "last", "--json")
	var reports []struct {
		NotEvaluated []struct{ Task string } `json:"not_evaluated"`
	}
	if err := json.Unmarshal([]byte(out), &reports); err != nil {
		t.Fatalf("%v in %s", err, out)
	}
	var got []string
	for _, f := range reports[0].NotEvaluated {
		got = append(got, f.Task)
	}
	if want := []string{"own", "templated", "included", "applied", "dynamic", "handler", "web : role"}; !slices.Equal(got, want) {
		t.Errorf("not evaluated: got %q, want %q", got, want)
	}
	if created := run(); !slices.Contains(created, filepath.Join(dir, "out", "own")) {
		t.Errorf("a real run must ignore strict_check, got %v", created)
	}
}

func TestServeCheckListsTasksThatLeaveCheckMode(t *testing.T) {
	const tasks = `  site.yml:5:7: own (command)
  site.yml:6:7: templated (command), if its templated check_mode is false
  included.yml:1:3: included (command)
  applied.yml:1:3: applied (command)
  site.yml:19:7: handler (command)
  roles/web/tasks/main.yml:1:3: role (command)
`
	dir := writeEscapingProject(t)
	for keys, want := range map[string]string{
		"":                                     tasks,
		"approve: leads":                       tasks,
		"approve: leads, strict_check: true":   tasks,
		"windows: 01:00-02:00 UTC, tags: rare": "  site.yml:16:7: tagged (command)\n  site.yml:19:7: handler (command)\n",
	} {
		text := "jobs:\n  site: {playbook: site.yml, schedules: {cron: 0 3 1 * 5, zone: UTC}, " + keys + "}\n"
		if err := os.WriteFile(filepath.Join(dir, "volant.yml"), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		out, code := called(t, "serve", "check", dir)
		got := strings.Join(slices.DeleteFunc(slices.Collect(strings.Lines(out)), func(line string) bool { return line[0] != ' ' }), "")
		if code != 0 || got != want || !strings.Contains(out, "days: any") {
			t.Errorf("%s: got code %d and:\n%s\nwant 0, a warning about days and:\n%s", keys, code, out, want)
		}
	}
}

func TestServeCheckShowsNoContentOfAVault(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"volant.yml": "jobs:\n  site: {playbook: [site.yml, broken.yml], approve: leads}\n",
		"password":   "password\n",
		"site.yml":   "- {hosts: all, tasks: [{name: public, command: migrate, check_mode: false}, {import_tasks: tasks.yml}]}\n",
		"broken.yml": "- {hosts: all, vars_files: [vault.yml], tasks: [{import_tasks: '{{ secret | upper }}.yml'}]}\n",
		"tasks.yml":  "- {name: halibut, command: migrate, check_mode: false}\n",
		"vault.yml":  "secret: swordfish\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("ANSIBLE_VAULT_PASSWORD_FILE", filepath.Join(dir, "password"))
	if out, code := called(t, "vault", "encrypt", filepath.Join(dir, "tasks.yml"), filepath.Join(dir, "vault.yml")); code != 0 {
		t.Fatalf("expected that the files are encrypted:\n%s", out)
	}
	out, _ := called(t, "serve", "check", dir)
	for _, secret := range []string{"halibut", "swordfish"} {
		if strings.Contains(strings.ToLower(out), secret) {
			t.Errorf("expected no %q in:\n%s", secret, out)
		}
	}
	for _, want := range []string{"site.yml:1:24: public (command)", "tasks that depend on the content of a vault"} {
		if !strings.Contains(out, want) {
			t.Errorf("expected %q in:\n%s", want, out)
		}
	}
}

// Otherwise its checks on a server would miss updates.
func TestChecksOfTheServerRunAllReadersOfThePatchPlaybook(t *testing.T) {
	playbook, err := os.ReadFile("../../contrib/patch.yml")
	dir := t.TempDir()
	jobs := []byte("jobs: {patch: {playbook: patch.yml}}\n")
	if err := errors.Join(err, os.WriteFile(filepath.Join(dir, "patch.yml"), playbook, 0o600), os.WriteFile(filepath.Join(dir, "volant.yml"), jobs, 0o600)); err != nil {
		t.Fatal(err)
	}
	if out, code := called(t, "serve", "check", dir); code != 0 || strings.Contains(out, "check_mode") {
		t.Errorf("expected no note, got code %d and:\n%s", code, out)
	}
}
