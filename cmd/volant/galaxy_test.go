package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// privateCore returns a project with these executable files, and an environment whose PATH has
// python3 but neither ansible nor pip.
func privateCore(t *testing.T, files map[string]string) (dir string, env []string) {
	t.Helper()
	dir = t.TempDir()
	for name, text := range files {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil { //nolint:gosec // some are programs
			t.Fatal(err)
		}
	}
	bin := t.TempDir()
	for _, name := range []string{"sh", "python3"} {
		path, err := exec.LookPath("/usr/bin/" + name)
		if err != nil {
			t.Skip(name + " is not installed")
		}
		if err := os.Symlink(path, filepath.Join(bin, name)); err != nil {
			t.Fatal(err)
		}
	}
	return dir, []string{"PATH=" + bin, "LANG=C.UTF-8", "VOLANT_ANSIBLE_CORE=" + filepath.Dir(filepath.Dir(referencePython(t)))}
}

func localPlay(tasks string) string {
	return "- {hosts: localhost, gather_facts: false, tasks: [" + tasks + "]}\n"
}

func TestErrorsNameTheRemedy(t *testing.T) {
	const tools, general = "collection install acme.tools`", "collection install community.general`"
	for task, want := range map[string]string{
		`{acme.tools.hello: {}}`:                           tools,
		`{action: acme.tools.hello}`:                       tools,
		`{debug: {msg: "{{ 1 | acme.tools.f }}"}}`:         tools,
		`{debug: {msg: x}, when: 1 is acme.tools.t}`:       tools,
		`{debug: {msg: "{{ lookup('acme.tools.l') }}"}}`:   tools,
		`{debug: {msg: x}, with_acme.tools.l: [1]}`:        tools,
		`{include_role: {name: acme.tools.r}}`:             tools,
		`{ufw: {}}`:                                        general,
		`{debug: {msg: "{{ 1 | json_query('a') }}"}}`:      general,
		`{import_role: {name: acme.web-server}}`:           "role install acme.web-server`",
		`{ansible.builtin.misspelled: {}}`:                 "",
		`{acme.present.misspelled: {}}`:                    "",
		`{debug: {msg: "{{ 1 | acme.present.missing }}"}}`: "",
	} {
		t.Run(task, func(t *testing.T) {
			t.Parallel()
			dir, env := privateCore(t, map[string]string{"site.yml": localPlay(task), "collections/ansible_collections/acme/present/README.md": ""})
			for _, command := range []string{"playbook", "check"} {
				out, _ := program(t, dir, "", env, "volant", command, "site.yml")
				if strings.Contains(out, "`volant galaxy "+want) != (want != "") {
					t.Errorf("%s: want the remedy %q in:\n%s", command, want, out)
				}
			}
		})
	}
}

func TestRemedyInstallsWhatIsMissing(t *testing.T) {
	dir, env := privateCore(t, map[string]string{
		"tools/galaxy.yml":             "{namespace: acme, name: tools, version: 1.0.0, readme: README.md, authors: [acme]}\n",
		"tools/roles/r/tasks/main.yml": "- debug: msg=installed\n",
		"site.yml":                     localPlay(`{include_role: {name: acme.tools.r}}`),
		"rescue.yml": localPlay(`{debug: {msg: "{{ 1 | acme.tools.f }}"}, register: r, ignore_errors: true},
  {assert: {that: "r.msg.endswith(\"named 'acme.tools.f'.\") and 'galaxy' not in r | string"}}`),
	})
	for _, command := range []string{"playbook rescue.yml", "galaxy collection install ./tools", "playbook site.yml"} {
		if out, code := program(t, dir, "", env, "volant", strings.Fields(command)...); code != 0 {
			t.Fatalf("%s: want exit code 0, got %d:\n%s", command, code, out)
		}
	}
}

func TestLocalCommandsFindThePrivateCore(t *testing.T) {
	dir, env := privateCore(t, map[string]string{
		"hosts": "#!/bin/sh\ncommand -v ansible-vault >/dev/null && echo '{\"web\": [\"h1\"], \"_meta\": {\"hostvars\": {}}}'\n",
		"site.yml": `- hosts: h1
  gather_facts: false
  tasks:
    - {command: ansible --version, connection: local, register: version}
    - {shell: "command -v ansible-galaxy && command -v python3 && ! command -v pip", delegate_to: localhost, register: found}
    - assert:
        that:
          - version.stdout is match('ansible .core 2')
          - found.stdout_lines[1] == lookup('env', 'PATH').split(':')[0] ~ '/python3'
          - lookup('pipe', 'command -v ansible-doc')  is search('/ansible-doc$')
`,
	})
	if out, code := program(t, dir, "", env, "volant", "playbook", "-i", "hosts", "site.yml"); code != 0 || !strings.Contains(out, "ok=3") {
		t.Errorf("want three successful tasks, got exit code %d:\n%s", code, out)
	}
}
