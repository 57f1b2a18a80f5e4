package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/project/lang/vault"
)

// explainCase is a command line, and texts that its output has in this order. ! marks one that it lacks.
type explainCase struct {
	args string
	code int
	want []string
}

func checkExplain(t *testing.T, dir string, cases []explainCase) {
	t.Helper()
	for _, c := range cases {
		out, errs, code := runAt(t, dir, "explain", append([]string{"--host", "h1"}, strings.Fields(c.args)...)...)
		all := out + errs
		rest := all
		for _, want := range c.want {
			found := false
			if lacks, ok := strings.CutPrefix(want, "!"); ok {
				found = !strings.Contains(all, lacks)
			} else {
				_, rest, found = strings.Cut(rest, want)
			}
			if !found {
				t.Errorf("explain %s: expected %q in:\n%s", c.args, want, all)
				break
			}
		}
		if code != c.code {
			t.Errorf("explain %s: expected exit code %d, got %d:\n%s", c.args, c.code, code, all)
		}
	}
}

func TestExplainInventory(t *testing.T) {
	dir := writeTree(t, map[string]string{
		"ansible.cfg":               "[defaults]\ninventory=inv\nfact_caching=jsonfile\nfact_caching_connection=facts\n",
		"inv/1":                     "[web]\nh1:2222\nh2 port=2\n[web:vars]\nn=1\nn=2\n[all:vars]\nn=0\n",
		"inv/2.yml":                 "web:\n  vars:\n    n: 3\n",
		"inv/3.toml":                "[web.vars]\nx = 1\nn = 4\n[web.hosts]\nh1 = { own = 5 }\n",
		"inv/4.sh":                  "#!/bin/sh\necho '{\"web\": {\"vars\": {\"n\": 5}}, \"_meta\": {\"hostvars\": {}}}'\n",
		"inv/group_vars/web/a.yml":  "n: 6\n",
		"inv/group_vars/web/b.json": "{\n\"n\": 7\n}\n",
		"other/host_vars/h1.yml":    "n: 8\n",
		"inv/group_vars/all.yml": `url: "{{ proto }}://{{ hostvars.h2.port if n else unused }}"
proto: "{{ 'ht' ~ suffix }}"
suffix: tp
a: "{{ b }}"
b: "{{ a }}"
piped: "{{ lookup('pipe', 'touch ran', errors='ignore') | default('guess') }}"
password: "{{ lookup('password', 'ran') }}"
dice: "{{ 6 | random }}"
os: "{{ ansible_os_family | default('guess') }}"
conf:
  db:
    port: 5432
control: "\e[2J\x9b\u202e"
long: "{{ 'x' * 1000 }}"
`,
	})
	checkExplain(t, dir, []explainCase{
		{"n", 0, []string{
			"n = 7", "defined: inv/group_vars/web/b.json:2, level 6 (inventory group_vars/*): 7", "web/a.yml:1", "inv/4.sh, level 3", "inv/3.toml:3",
			"inv/2.yml:3", "inv/1:6", "inv/1:5", "group web: 1", "inv/1:8", "group all: 0",
		}},
		{"n --playbook-dir other", 0, []string{"n = 8", "level 10"}},
		{"n -e n=a -e {\"n\":9}", 0, []string{"n = 9", "<CLI option '-e'>", "level 22", `level 22 (extra vars): "a"`}},
		{"own", 0, []string{"inv/3.toml:5, level 8"}},
		{"url", 0, []string{`url = "http://2"`, `uses proto = "http"`, `uses suffix = "tp"`, "all.yml:3", "uses n = 7", "uses unused: undefined", `uses hostvars["h2"].port = 2`, "inv/1:3"}},
		{"hostvars.h2.port", 0, []string{"= 2", "inv/1:3"}},
		{"a", 1, []string{"a: failed", "uses b", "uses a", "(cycle)"}},
		{"piped", 0, []string{"only a run can know", "the 'pipe' lookup is not run", `!= "guess"`}},
		{"password", 0, []string{"the 'password' lookup is not run"}},
		{"dice", 0, []string{"only a run can know", "random"}},
		{"os", 0, []string{"only a run can know", "ansible_os_family may be set by gathering facts", `!= "guess"`}},
		{"conf.db.port", 0, []string{"= 5432", "all.yml:12"}},
		{"conf.db.prot", 1, []string{"undefined", `did you mean "port"?`}},
		{"sufix", 1, []string{"undefined", `did you mean "suffix"?`, "Name a playbook"}},
		{"group_names", 0, []string{`["web"]`, "magic variable"}},
		{"ansible_port", 0, []string{"= 2222", "inv/1, level 8"}},
		{"ansible_host", 0, []string{`= "h1"`, "level 1"}},
		{"control", 0, []string{`\u001b[2J\u009b\u202e`}},
		{"control --json", 0, []string{"!\x1b", "!\u009b"}},
		{"long", 0, []string{"702 more characters"}},
		{"n --host h11", 5, []string{`no host "h11", did you mean "h1"?`}},
		{"n|int", 5, []string{"not a variable name"}},
		{"n --host=", 2, []string{"--host is required"}},
	})
	for _, name := range []string{"ran", "facts"} {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
			t.Errorf("expected explain not to create %s", name)
		}
	}
}

func TestExplainMergedHashes(t *testing.T) {
	dir := writeTree(t, map[string]string{
		"ansible.cfg":        "[defaults]\ninventory=hosts\nhash_behaviour=merge\n",
		"hosts":              "h1\n[all:vars]\nd=0\n",
		"group_vars/all.yml": "d:\n  a: 1\n  b: 1\n",
		"host_vars/h1.yml":   "d:\n  b: 2\n",
	})
	checkExplain(t, dir, []explainCase{
		{"d", 0, []string{`{"a": 1, "b": 2}`, "defined: host_vars/h1.yml:1", "merged with: group_vars/all.yml:1, level 4", "overrides: hosts:3"}},
		{"d.a", 0, []string{"= 1", "defined: group_vars/all.yml:2"}},
		{"d.b", 0, []string{"= 2", "defined: host_vars/h1.yml:2", "overrides: group_vars/all.yml:3"}},
	})
}

func TestExplainMasksVaultContent(t *testing.T) {
	encrypt := func(text string) string {
		out, err := vault.New().Encrypt([]byte(text), vault.Secret{Key: []byte("key")}, "", nil)
		if err != nil {
			t.Fatal(err)
		}
		return string(out)
	}
	other, err := vault.New().Encrypt([]byte("a: 1"), vault.Secret{Key: []byte("other")}, "", nil)
	if err != nil {
		t.Fatal(err)
	}
	dir := writeTree(t, map[string]string{
		"key":       "key\n",
		"inv/hosts": "h1\nh2\n",
		"inv/group_vars/all.yml": "user:\n  name: bob\n  pw: !vault |\n    " + strings.ReplaceAll(encrypt("zq"), "\n", "\n    ") + `
encoded: "{{ user.pw | b64encode }}"
dumped: "{{ user | to_json }}"
broken: "{{ user[user.pw] }}"
remote: "{{ hostvars.h2.pin + 1 }}"
read: "{{ lookup('file', 'secret.txt') }}"
unread: "{{ lookup('file', user.pw | upper ~ '2.yml') }}"
plain: 1
`,
		"inv/host_vars/h2.yml":      encrypt("pin: 7391\n"),
		"locked.yml":                "locked: !vault |\n  " + strings.ReplaceAll(encrypt("zq"), "\n", "\n  "),
		"plugin/sec.yml":            encrypt("pin: 7391\n"),
		"plugin/vars_plugins/p.py":  varsPlugin("        out = loader.load_from_file(path + '/sec.yml') if path.endswith('plugin') else {}"),
		"decoder/plain.yml":         "port: 8443\n",
		"decoder/vars_plugins/d.py": varsPlugin("        out = dict(loader.load('pin: %d' % (7390 + 1)), word='z' + 'q') if path.endswith('decoder') else {}"),
		"decoder/vars_plugins/f.py": varsPlugin("        out = loader.load_from_file(path + '/plain.yml') if path.endswith('decoder') else {}"),
		"outer.yml":                 "- import_playbook: sub/play.yml\n",
		"sub/play.yml":              "- {hosts: h1, gather_facts: false, vars: {mixed: '{{ pin + hostvars.h1.plain }}'}}\n",
		"sub/group_vars/all.yml":    encrypt("pin: 7391\n"),
		"named.yml":                 "- {hosts: h1, gather_facts: false, vars_files: ['{{ user.pw | upper }}{{ end | default(0) }}.yml']}\n",
		"ZQ0.yml":                   "plain: 2\n",
		"ZQ1.yml":                   "plain: [\n",
		"ZQ2.yml":                   string(other),
		"role.yml":                  "- {hosts: h1, gather_facts: false, vars_files: [word.yml], roles: ['{{ word }}']}\n",
		"word.yml":                  encrypt("word: zq\n"),
		"roles/zq/tasks/main.yml":   "- {debug: , vars: {plain: 2}}\n",
		"titles.yml":                encrypt("- {name: zq, hosts: h1, gather_facts: false, tasks: [{name: zq, debug: , vars: {plain: 2}}]}\n"),
		"secret.txt":                encrypt("zq"),
		"secret.ini":                encrypt("h1 pin=7391\n"),
		"secret.json":               encrypt(`{"pin": 7391, "flags": {"zq": true}}`),
		"site.yml":                  "- hosts: h1\n  gather_facts: false\n  tasks:\n    - include_vars: secret.json\n",
	})
	var cases []explainCase
	for _, args := range []string{
		"user", "user.pw", "encoded", "dumped", "remote", "read", "pin -i secret.ini", "pin -e @secret.json -e pin=1", "flags -e @secret.json", "pin site.yml", "mixed outer.yml",
		"plain named.yml", "plain role.yml", "role_path role.yml", "plain titles.yml",
	} {
		for _, form := range []string{"", " --json"} {
			cases = append(cases, explainCase{args + " -i inv/hosts --vault-password-file key" + form, 0, []string{"********", "!zq", "!ZQ", "!enE", "!: 739", "!= 739", "!ANSIBLE_VAULT"}})
		}
	}
	checkExplain(t, dir, append(cases, []explainCase{
		{"user -i inv/hosts --vault-password-file key", 0, []string{`user = {"name": "bob", "pw": "********"}`}},
		{"broken -i inv/hosts --vault-password-file key", 1, []string{"hidden", "!zq"}},
		{"plain named.yml -e end=1 -i inv/hosts --vault-password-file key", 4, []string{"YAML parsing failed", "!ZQ"}},
		{"plain named.yml -e end=2 -i inv/hosts --vault-password-file key", 4, []string{"cannot read the encrypted file DIR/********", "!ZQ"}},
		{"unread -i inv/hosts --vault-password-file key", 1, []string{"cannot decrypt", "!ZQ"}},
		{"plain -i inv/hosts -e @locked.yml", 0, []string{"plain = 1"}},
		{"user.name -i inv/hosts", 0, []string{`= "bob"`}},
		{"encoded -i inv/hosts", 1, []string{"cannot read the encrypted value at DIR/inv/group_vars/all.yml:3", "defined: inv/group_vars/all.yml"}},
		{"read -i inv/hosts", 1, []string{"cannot read the encrypted file DIR/secret.txt"}},
		{"plain -i inv/hosts --host h2", 4, []string{"cannot read the encrypted file DIR/inv/host_vars/h2.yml"}},
		{"plain -i secret.ini", 4, []string{"cannot read the encrypted file DIR/secret.ini"}},
		{"plain -i inv/hosts site.yml", 0, []string{"plain = 1", "only a run can know", "cannot read the encrypted file DIR/secret.json"}},
	}...))
	t.Run("vars plugin", func(t *testing.T) {
		if os.Getenv("VOLANT_ANSIBLE_CORE") == "" {
			t.Skip("no ansible-core: set VOLANT_ANSIBLE_CORE")
		}
		checkExplain(t, dir, []explainCase{{"pin -i inv/hosts --playbook-dir plugin --vault-password-file key", 0, []string{"********", "plugin/sec.yml:1", "!: 739", "!= 739"}}})
		checkExplain(t, dir, []explainCase{
			{"pin -i inv/hosts --playbook-dir decoder", 0, []string{"********", "!: 739", "!= 739"}},
			{"word -i inv/hosts --playbook-dir decoder", 0, []string{"********", "!zq"}},
			{"port -i inv/hosts --playbook-dir decoder", 0, []string{"port = 8443"}},
		})
	})
}

func TestExplainPlaybook(t *testing.T) {
	t.Setenv("VOLANT_ANSIBLE_CORE", "") // explain does not need it
	dir := writeTree(t, map[string]string{
		"ansible.cfg":                  "[defaults]\ninventory=hosts\n",
		"hosts":                        "h1 env=prod\nh2\n[idle]\nh3\n",
		"group_vars/all.yml":           "sum: '{{ late | default(0) }}'\nborrowed: '{{ hostvars.h2.theirs | default(0) }}'\nzone: none\nstage: none\npkg: none\n",
		"group_vars/os_Debian.yml":     "zone: debian\n",
		"group_vars/prod.yml":          "stage: prod\n",
		"vars/prod.yml":                "file: prod\n",
		"vars/after-prod.yml":          "chained: 1\n",
		"vars/os-Debian.yml":           "by_os: 1\n",
		"roles/a/meta/main.yml":        "dependencies:\n  - {role: dep, r: 1}\n",
		"roles/a/defaults/main/1.yml":  "r: 2\n",
		"roles/a/defaults/main/2.yml":  "r: 3\n",
		"roles/a/vars/Debian.yml":      "pkg: apt\n",
		"roles/a/tasks/main.yml":       "- include_vars: '{{ ansible_os_family }}.yml'\n- include_tasks: '{{ ansible_os_family }}.yml'\n",
		"roles/a/tasks/Debian.yml":     "- set_fact: {dynamic: 1}\n",
		"roles/dep/tasks/main.yml":     "- {name: in dep, debug: {}}\n",
		"roles/b/tasks/main.yml":       "- {name: in b, debug: {}}\n",
		"roles/open/defaults/main.yml": "exposed: 1\n",
		"site.yml":                     "- hosts: h2\n  gather_facts: false\n  tasks:\n    - set_fact: {theirs: 1}\n- import_playbook: inner.yml\n  vars:\n    imported: 1\n",
		"inner.yml": `- name: Main
  hosts: h1
  vars: {imported: 2}
  vars_files: ["{{ env }}.yml", "os-{{ ansible_os_family }}.yml", "after-{{ file }}.yml", "{{ unset }}.yml"]
  roles: [a]
  tasks:
    - {import_role: {name: b}, vars: {r: 4}}
    - {include_role: {name: b}, vars: {r: 5}}
    - {command: date, register: late}
    - {set_fact: {skipped: 1}, when: env == 'test'}
    - {name: looping, debug: {}, loop: [1], vars: {each: "{{ item }}"}}
    - group_by: {key: "os_{{ ansible_os_family }}"}
    - group_by: {key: "{{ env }}"}
    - {include_role: {name: open, public: true}, when: late.rc == 0}
    - add_host: {name: h1, added: 1}
    - {include_role: {name: "{{ item }}", apply: {tags: ["{{ item }}"]}}, loop: [b], vars: {looped: 1}}
- {name: Debian, hosts: os_Debian, gather_facts: false}
`,
	})
	checkExplain(t, dir, []explainCase{
		{"r site.yml", 0, []string{"Play 2: Main (inner.yml:1)", "r = 3", "main/2.yml:1", "main/1.yml:1", "dep : in dep", "r = 1", "level 20", "r = 4", "inner.yml:7", "r = 5", "inner.yml:8, level 20", "!Play 1"}},
		{"imported site.yml", 0, []string{"imported = 1", "defined: site.yml:7, level 12", "overrides: inner.yml:3"}},
		{"file site.yml", 0, []string{`file = "prod"`, "vars/prod.yml:1, level 14"}},
		{"chained site.yml", 0, []string{"chained = 1", "inner.yml:4: vars_files: skipped"}},
		{"looped site.yml", 0, []string{"looped = 1", "inner.yml:16, level 20"}},
		{"by_os site.yml", 0, []string{"only a run", "vars_files at inner.yml:4", "vars/os-Debian.yml:1"}},
		{"sum site.yml", 0, []string{"sum = 0", "only a run", "late may be set by register: inner.yml:9"}},
		{"borrowed site.yml", 0, []string{"theirs may be set by set_fact: site.yml:4", "!borrowed = "}},
		{"pkg site.yml", 0, []string{`pkg = "none"`, "include_vars at roles/a/tasks/main.yml:1", "roles/a/vars/Debian.yml:1, level 18"}},
		{"dynamic site.yml", 0, []string{"conditional set_fact: roles/a/tasks/Debian.yml:1", "roles/a/tasks/main.yml:2: include_tasks"}},
		{"skipped site.yml", 1, []string{"!set_fact"}},
		{"each site.yml", 0, []string{"looping", "item may be set by loop: inner.yml:11"}},
		{"zone site.yml", 0, []string{"group_by at inner.yml:12", "group_vars/os_Debian.yml:1", "Play 3: Debian", "whether this play targets"}},
		{"stage site.yml", 0, []string{`stage = "none"`, `stage = "prod"`, "group_by at inner.yml:13 adds h1 to the group prod"}},
		{"exposed site.yml", 0, []string{"conditionally included", "!exposed = "}},
		{"added site.yml", 0, []string{"add_host: inner.yml:15"}},
		{"zone site.yml --host h3", 0, []string{`zone = "none"`, "No play targets h3"}},
		{"zone missing.yml", 1, []string{"could not be found"}},
	})
}
