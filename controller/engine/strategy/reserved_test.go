package strategy_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestReservedNamesWarnOnce: a reserved name causes one warning, at its first definition among the variables
// of a host, and where a task registers it.
func TestReservedNamesWarnOnce(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"group_vars/all.yml":  "port: 80\n",
		"group_vars/web.yml":  "port: 81\n",
		"host_vars/h2.yml":    "port: 82\n",
		"group_vars/db/a.yml": "x: 1\n",
		"group_vars/db/b.yml": "y: 1\ntimeout: 1\n",
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const site = `- hosts: all
  gather_facts: false
  vars: {port: 83}
  tasks:
    - debug: {msg: x}
      register: environment
`
	_, out, err := runIn(t.Context(), t, dir, "[web]\nh1\nh2\n[db]\nh3\n", site, &scripted{})
	if err != nil {
		t.Fatal(err)
	}
	got := lines(out, "[WARNING]", "Origin")
	if len(got) == 8 && strings.Contains(got[4], "environment") { // h1 may be done before the variables of h3 are read
		got = slices.Concat(got[:4], got[6:], got[4:6])
	}
	want := []string{
		"[WARNING]: Found variable using reserved name 'port'.", "Origin: DIR/site.yml:3:10", // of the play, before its hosts
		"[WARNING]: Found variable using reserved name 'port'.", "Origin: DIR/group_vars/all.yml:1:1",
		"[WARNING]: Found variable using reserved name 'timeout'.", "Origin: DIR/group_vars/db/b.yml:2:1",
		"[WARNING]: Found variable using reserved name 'environment'.", "Origin: DIR/site.yml:6:17",
	}
	slices.Sort(got) // the hosts are worked on at once
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("%q\nwant %q\n%s", got, want, out)
	}
}

// TestReservedNamesWarnInOrder: the warnings have the order of the variables.
func TestReservedNamesWarnInOrder(t *testing.T) {
	names := []string{"tags", "name", "port", "timeout", "action", "serial"}
	site := "- {hosts: all, gather_facts: false, tasks: [debug: {msg: x}]}\n"
	_, out, err := runIn(t.Context(), t, t.TempDir(), "h1 "+strings.Join(names, "=1 ")+"=1\n", site, &scripted{})
	if err != nil {
		t.Fatal(err)
	}
	var want []string
	for _, name := range names {
		want = append(want, "[WARNING]: Found variable using reserved name '"+name+"'.")
	}
	if got := lines(out, "[WARNING]"); !slices.Equal(got, want) {
		t.Errorf("%q\nwant %q", got, want)
	}
}
