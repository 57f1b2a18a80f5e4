package main

import (
	"fmt"
	"strings"
	"testing"

	"volant/controller/project/lang/vault"
)

func TestCheckShowsNothingOfAVault(t *testing.T) {
	encrypted := func(text string) string {
		data, err := vault.New().Encrypt([]byte(text), vault.Secret{Key: []byte("right")}, "", nil)
		if err != nil {
			t.Fatal(err)
		}
		return string(data)
	}
	inline := fmt.Sprintf("!vault %q", encrypted("Elk4Fox"))
	const hidden = "A problem depends on the content of a vault"
	for _, c := range []struct {
		name, play, file, content, want string
		code                            int
	}{
		{name: "variable", file: "group_vars/all.yml", content: `a: "{{ 1 | Elk4Fox }}"`},
		{name: "duplicate key", file: "group_vars/all.yml", content: "Elk4Fox: 1\nElk4Fox: 2"},
		{name: "suggested variable", play: `tasks: [{debug: var=Elk4Fix}]`, file: "group_vars/all.yml", content: "Elk4Fox: 1"},
		{
			name: "defined in the vault", play: "vars: {port: 1}\n  tasks: [{debug: var=ports}, {debug: var=prot}]",
			file: "group_vars/all.yml", content: "ports: Elk4Fox", want: "0 problems, 2 warnings", // prot, and no ansible-core
		},
		{name: "template", play: "tasks: [{template: {src: a.j2, dest: /a}}]", file: "a.j2", content: "{{ 1 | Elk4Fox }}"},
		{name: "module", play: "tasks: [{import_tasks: a.yml}]", file: "a.yml", content: "- Elk4Fox: {}", want: hidden, code: 4},
		{
			name: "suggested handler", play: "handlers: [{import_tasks: a.yml}]\n  tasks: [{debug: {}, notify: Elk4Fix}]",
			file: "a.yml", content: "- {name: Elk4Fox, debug: {}}", want: "is named 'Elk4Fix'",
		},
		{
			name: "import named by a file", play: "vars_files: [a.yml]\n  tasks: [{import_tasks: '{{ a | upper }}.yml'}]",
			file: "a.yml", content: "a: Elk4Fox", want: hidden, code: 4,
		},
		{name: "import named inline", play: "vars: {a: " + inline + "}\n  tasks: [{import_tasks: '{{ a }}.yml'}]", want: hidden, code: 4},
		{name: "unused inline", play: "vars: {a: " + inline + "}"},
	} {
		files := map[string]string{
			"ansible.cfg": "[defaults]\ninventory = hosts\n", "hosts": "web1\n", "right": "right", "wrong": "wrong",
			"site.yml": "- hosts: all\n  gather_facts: false\n  " + c.play + "\n",
		}
		if c.file != "" {
			files[c.file] = encrypted(c.content)
		}
		dir := writeTree(t, files)
		for _, run := range []struct {
			args  string
			wants []string
		}{
			{"--vault-password-file right", []string{c.want, "1 vault whose content is never reported"}},
			{"--vault-password-file right --json", []string{`"vaults": 1`}},
			{"--vault-password-file wrong", []string{"1 vault that could not be decrypted"}},
			{"", []string{"1 vault that could not be decrypted"}},
		} {
			out, errs, code := ownWith(t, nil, dir, "check", strings.Fields(run.args)...)
			if strings.Contains(strings.ToLower(out+errs), "elk4fox") {
				t.Errorf("%s, %s: want nothing of the vault, got:\n%s%s", c.name, run.args, out, errs)
			}
			if strings.Contains(run.args, "right") && code != c.code {
				t.Errorf("%s, %s: want the exit code %d, got %d:\n%s%s", c.name, run.args, c.code, code, out, errs)
			}
			for _, want := range run.wants {
				if !strings.Contains(out, want) {
					t.Errorf("%s, %s: want %q, got:\n%s%s", c.name, run.args, want, out, errs)
				}
			}
		}
	}
}
