package main

import (
	"maps"
	"strings"
	"testing"

	"volant/controller/project/lang/vault"
)

func TestCheckRejectsAnEmptyPath(t *testing.T) {
	dir := writeTree(t, map[string]string{"site.yml": "- hosts: all\n"})
	out, errs, code := ownWith(t, nil, dir, "check", "")
	if code != 2 || !strings.Contains(errs, "a path is empty") {
		t.Errorf("want the exit code 2 and an error about the path, got %d:\n%s%s", code, out, errs)
	}
}

func TestCheckClaimsNothingFalse(t *testing.T) {
	const (
		play      = "- hosts: web1\n  gather_facts: false\n  "
		invalid   = "a: b: Elk4Fox\n"
		loads     = "A run fails if it loads this file."
		unmatched = "- hosts: nomatch\n  tasks: [{debug: , when: \"'abc'\"}]\n"
	)
	encrypted, err := vault.New().Encrypt([]byte(invalid), vault.Secret{Key: []byte("right")}, "", nil)
	if err != nil {
		t.Fatal(err)
	}
	type files = map[string]string
	for _, c := range []struct {
		name, args, want, unwanted string
		files                      files
		code                       int
	}{
		{name: "vars_files", files: files{"site.yml": play + "vars_files: [v.yml]", "v.yml": invalid}, want: "v.yml:1:"},
		{name: "alternative", files: files{"site.yml": play + "vars_files: [[no.yml, v.yml]]", "vars/v.yml": invalid}, want: loads},
		{name: "include_vars", files: files{"site.yml": play + "tasks: [{include_vars: v.yml}]", "v.yml": invalid}, want: loads},
		{name: "group_vars", files: files{"group_vars/all.yml": invalid}, want: "group_vars/all.yml:1:"},
		{name: "list in host_vars", files: files{"host_vars/web1/a": "[1]"}, want: "must contain a mapping"},
		{name: "beside the inventory", args: "-i inv/hosts", files: files{"inv/hosts": "web1", "inv/host_vars/web1": invalid}, want: loads},
		{name: "files that no run loads", files: files{"group_vars/README": invalid, "group_vars/all/.a.yml": invalid, "group_vars/a.yml": ""}, unwanted: loads},
		{
			name: "vault", args: "--vault-password-file key", want: "not a valid YAML mapping", unwanted: "Elk4Fox",
			files: files{"site.yml": play + "vars_files: [v.yml]", "v.yml": string(encrypted), "key": "right"},
		},
		{
			name: "vault without its password", code: 4, want: "  v.yml\n", unwanted: "accept this",
			files: files{"site.yml": play + "vars_files: [v.yml]\n  tasks: [{include_tasks: t.yml}]", "v.yml": string(encrypted)},
		},
		{name: "data", files: files{"ingress.yml": "- {hosts: [a.example], secretName: tls}"}, want: "taken for data"},
		{name: "data named as a playbook", args: "ingress.yml", files: files{"ingress.yml": "- {hosts: [a.example], secretName: tls}"}, code: 4},
		{name: "misspelled tasks", files: files{"other.yml": "- {hosts: all, taks: [{debug: }]}"}, code: 4},
		{name: "misspelled hosts", files: files{"other.yml": "- {host: all, tasks: []}"}, want: `Did you mean "hosts"?`},
		{name: "misspelled import", files: files{"other.yml": "- import_playbok: site.yml"}, want: "Not checked: 1 playbook"},
		{name: "play without a dash", files: files{"other.yml": "hosts: all\ntasks: []"}, want: "A run fails to load it."},
		{name: "include of a playbook", files: files{"other.yml": "- include: site.yml"}, want: "A run fails to load it."},
		{name: "data with the key host", files: files{"other.yml": "- {host: db, port: 1}\n- {name: ana, roles: [admin]}"}, unwanted: "other.yml"},
		{name: "two sentences", files: files{"site.yml": play + "tasks: [{include_role: {name: lost}}]"}, want: ". The include fails"},
		{
			name: "misspelled tasks_from", want: `Did you mean "install"?`,
			files: files{"site.yml": play + "tasks: [{include_role: {name: web, tasks_from: instal}}]", "roles/web/tasks/install.yml": "[]"},
		},
		{
			name: "misspelled vars_from", code: 4, want: `Did you mean "os/debian.yml"?`,
			files: files{"site.yml": play + "tasks: [{import_role: {name: web, vars_from: os/debain.yml}}]", "roles/web/vars/os/debian.yml": "{}"},
		},
		{name: "play without hosts", args: "-i web1,", files: files{"site.yml": unmatched}, want: "fails if this is evaluated"},
		{name: "play with hosts", args: "-i nomatch,", files: files{"site.yml": unmatched}, code: 4},
		{name: "templated action", files: files{"site.yml": play + `tasks: [{action: "{{ 'ping' }}"}]`}, unwanted: "Cannot run"},
	} {
		tree := files{"site.yml": play + "tasks: [{debug: }]"}
		maps.Copy(tree, c.files)
		out, errs, code := ownWith(t, nil, writeTree(t, tree), "check", strings.Fields(c.args)...)
		if code != c.code || !strings.Contains(out, c.want) || (c.unwanted != "" && strings.Contains(out+errs, c.unwanted)) {
			t.Errorf("%s: want the exit code %d, %q and not %q, got %d:\n%s%s", c.name, c.code, c.want, c.unwanted, code, out, errs)
		}
	}
}
