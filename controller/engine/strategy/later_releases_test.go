package strategy_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// TestLaterBugFixesAreFollowed: if a later release has fixed a bug of ansible-core 2.19, Volant follows that release;
// docs/reference/compatibility.md lists the cases.
func TestLaterBugFixesAreFollowed(t *testing.T) {
	const site = `- hosts: h1
  gather_facts: false
  tasks:
    - {template: {src: none.j2, dest: /x}, failed_when: false, register: r}
    - debug: {msg: "{{ r.failed }} {{ r.failed_when_result }} {{ 'none.j2' in r.msg }}"}
    - {copy: {src: none, dest: /x}, failed_when: "'other' in r.msg", register: r}
    - {unarchive: {src: none.tar, dest: /x}, failed_when: false}
    - {template: {src: none.j2, dest: /x}, failed_when: "'none.j2' in r.msg", register: r, ignore_errors: true}
    - debug: {msg: "{{ r.failed }}"}
    - debug: {msg: "{{ lookup('first_found', 'f.txt') | basename }}"}
    - {include_vars: "{{ lookup('first_found', 'v.yml') }}"}
    - debug: {msg: "{{ v }}"}
    - block: [{include_role: {name: r, tasks_from: nosuch}}]
      rescue: [{debug: {msg: rescued tasks_from}}]
    - block: [{include_role: {name: r, vars_from: nosuch}}]
      rescue: [{debug: {msg: rescued vars_from}}]
`
	dir := t.TempDir()
	for name, text := range map[string]string{"files/f.txt": "", "vars/v.yml": "v: of vars\n", "roles/r/tasks/main.yml": "[]\n"} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	_, out, err := runIn(t.Context(), t, dir, "h1\n", site, &scripted{})
	if err != nil {
		t.Fatal(err)
	}
	var want []string
	for _, text := range []string{"False False True", "True", "f.txt", "of vars", "rescued tasks_from", "rescued vars_from"} {
		want = append(want, `    "msg": "`+text+`"`)
	}
	want[1] = `    "msg": true`
	if got := lines(out, `    "msg"`); !slices.Equal(got, want) {
		t.Errorf("%q\nwant %q\n%s", got, want, out)
	}
}
