package jobruns_test

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"volant/controller/project/lang/vault"
	"volant/e2e/harness"
)

// A planted project uses many secrets. Each has an origin, a length, a transformation, a way to its
// task, and a use. Beside each value stands a word, such as shown17, by which the test sees whether
// the task is hidden.

// transformation is an expression over X, with what it gives. masked says that masking covers it.
type transformation struct {
	expression string
	apply      func(string) string
	masked     bool
}

func reversed(text string) string {
	b := []byte(text)
	slices.Reverse(b)
	return string(b)
}

func unchanged(text string) string { return text }

var transformations = []transformation{
	{"X", unchanged, true},
	{"X", unchanged, true},
	{"X | default('none') | trim | quote", unchanged, true},
	{"{'k': X} | to_json | from_json | dict2items | map(attribute='value') | first", unchanged, true},
	{"X | b64encode", func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }, true},
	{"X | hash('sha256')", func(s string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(s))) }, false},
	{"X[1:]", func(s string) string { return s[1:] }, false},
	{"X[:6] ~ '-' ~ X", func(s string) string { return s[:min(6, len(s))] + "-" }, false},
	{"X | reverse", reversed, false},
	{"X | list | join('.')", func(s string) string { return strings.Join(strings.Split(s, ""), ".") }, false},
	{"X.split('Z') | last", func(s string) string { return s[1:] }, false},
	{"X | replace('Z', 'Y')", func(s string) string { return "Y" + s[1:] }, false},
	{"X | password_hash('sha512', 'pepper', rounds=1000)", func(string) string { return "$pepper$" }, false},
	{"X | mirrored", reversed, false},
}

// plantedProject is a project that is being generated.
type plantedProject struct {
	t    *testing.T
	rng  *rand.Rand
	root string // of the files that the tasks write

	files map[string]string
	tasks strings.Builder
	// extra has the values of -e, which a job gets as answers to secret prompts.
	extra map[string]string

	forbidden map[string]string // what must occur nowhere, with a description of its case
	visible   map[string]string // the words of the tasks that must not be hidden, likewise
}

const plantedVaultPassword = "opens-the-vault"

func (p *plantedProject) encrypt(text string) string {
	data, err := vault.New().Encrypt([]byte(text), vault.Secret{Key: []byte(plantedVaultPassword)}, "", nil)
	if err != nil {
		p.t.Fatal(err)
	}
	return string(data)
}

// secret returns a new secret. It begins with the only Z in it.
func (p *plantedProject) secret(length int) string {
	const letters = "bcdfghjkmnpqrstvwx"
	text := "Z"
	for len(text) < length {
		text += string(letters[p.rng.IntN(len(letters))])
	}
	return text
}

// forbid notes a value. One of a few characters occurs by chance, so it counts only in its place.
func (p *plantedProject) forbid(text, description string) {
	if len(text) < 5 {
		text = "=" + text
	}
	p.forbidden[text] = description
}

func (p *plantedProject) task(format string, args ...any) {
	fmt.Fprintf(&p.tasks, "  - "+format+"\n", args...)
}

var origins = []string{"vault file", "vaulted value", "inventory", "nested key", "extra variable", "lookup", "no_log", "unnamed"}

// plant stores a secret, and returns the expression for it.
func (p *plantedProject) plant(origin string, n int, secret string) string {
	name := fmt.Sprintf("s%d_password", n)
	switch origin {
	case "unnamed":
		name = fmt.Sprintf("word%d", n)
		fallthrough
	case "vault file":
		p.files["group_vars/all/vault.yml"] += fmt.Sprintf("%s: %s\n", name, secret)
	case "vaulted value":
		p.files["group_vars/all/plain.yml"] += fmt.Sprintf("%s: \"{{ v%d }}\"\nv%[2]d: !vault |\n  %s\n", name, n, strings.ReplaceAll(p.encrypt(secret), "\n", "\n  "))
	case "inventory":
		p.files["host_vars/h1.yml"] += fmt.Sprintf("%s: %s\n", name, secret)
	case "nested key":
		p.files["host_vars/h1.yml"] += fmt.Sprintf("db%d: {port: 5432, login: {user: ann, password: %s}}\n", n, secret)
		return fmt.Sprintf("db%d.login.password", n)
	case "extra variable":
		name = fmt.Sprintf("answer%d", n)
		p.extra[name] = secret
	case "lookup":
		p.files[fmt.Sprintf("store/%d", n)] = secret + "\n"
		return fmt.Sprintf("lookup('password', playbook_dir ~ '/store/%d')", n)
	case "no_log":
		p.files[fmt.Sprintf("store/%d", n)] = secret
		p.task(`{command: "cat {{ playbook_dir }}/store/%d", register: r%[1]d, no_log: true, check_mode: false, changed_when: false}`, n)
		return fmt.Sprintf("r%d.stdout", n)
	}
	return name
}

var ways = []string{"direct", "set_fact", "register", "loop", "include loop", "role parameter", "hostvars", "add_host", "include_vars", "template lookup"}

// carry adds the tasks that take the value of an expression to a use, which is a task with VALUE in
// it.
func (p *plantedProject) carry(way string, n int, expression, use string) {
	with := func(v string) string { return strings.ReplaceAll(use, "VALUE", v) }
	name := fmt.Sprintf("c%d", n)
	switch way {
	case "direct":
		p.task("{%s}", with(expression))
	case "set_fact":
		p.task(`{set_fact: {%s: "{{ %s }}"}}`, name, expression)
		p.task("{%s}", with(name))
	case "register":
		p.task(`{debug: {msg: "{{ %s }}"}, register: %s}`, expression, name)
		p.task("{%s}", with(name+".msg"))
	case "loop":
		p.task(`{%s, loop: ["{{ %s }}"]}`, with("item"), expression)
	case "include loop":
		p.files[name+".yml"] = "- {" + with("outer") + "}\n"
		p.task(`{include_tasks: %s.yml, loop: ["{{ %s }}"], loop_control: {loop_var: outer}}`, name, expression)
	case "role parameter":
		p.files["roles/"+name+"/tasks/main.yml"] = "- {" + with("given") + "}\n"
		p.task(`{include_role: {name: %s}, vars: {given: "{{ %s }}"}}`, name, expression)
	case "hostvars":
		p.task(`{set_fact: {%s: "{{ %s }}"}, delegate_to: h2, delegate_facts: true}`, name, expression)
		p.task("{%s}", with("hostvars.h2."+name))
	case "add_host":
		p.task(`{add_host: {name: added, %s: "{{ %s }}"}}`, name, expression)
		p.task("{%s}", with("hostvars.added."+name))
	case "include_vars":
		p.files["vars/"+name+".yml"] = fmt.Sprintf("%s: \"{{ %s }}\"\n", name, expression)
		p.task(`{include_vars: %s.yml}`, name)
		p.task("{%s}", with(name))
	case "template lookup":
		p.files["templates/"+name+".j2"] = "{{ " + expression + " }}"
		p.task("{%s}", with("lookup('template', '"+name+".j2')"))
	}
}

// uses are tasks, in which TEXT has the value. transforms says that the host reverses it.
var uses = []struct {
	task       string
	transforms bool
}{
	{`copy: {content: "TEXT\n", dest: "ROOT/FILE", mode: "0644"}`, false},
	{`template: {src: "{{ playbook_dir }}/conf.j2", dest: "ROOT/FILE", mode: "0644"}, vars: {text: "TEXT"}`, false},
	{`lineinfile: {path: "ROOT/FILE", regexp: "^was", line: "TEXT"}`, false},
	{`command: {argv: [echo, "TEXT"]}`, false},
	{`debug: {msg: "TEXT"}`, false},
	{`name: "say ={{ VALUE | default('') }}", fail: {msg: "TEXT"}, ignore_errors: true`, false},
	{`set_stats: {data: {FILE: "TEXT"}}`, false},
	{`shell: "printf %s \"$GIVEN\" | sed -E 's/./&_/g'", environment: {GIVEN: "TEXT"}`, true},
	{`spaced: {text: "TEXT"}`, true},
}

const spacedModule = `
from ansible.module_utils.basic import AnsibleModule

module = AnsibleModule(argument_spec=dict(text=dict()), supports_check_mode=True)
module.exit_json(changed=True, msg="".join(c + "_" for c in module.params["text"]))
`

const mirroredFilter = `
class FilterModule:
    def filters(self):
        return {"mirrored": lambda text: text[::-1]}
`

// addCase plants one secret and uses it.
func (p *plantedProject) addCase(n int) {
	pick := func(count int) int { return p.rng.IntN(count) }
	origin, way, how, use := origins[n%len(origins)], ways[pick(len(ways))], transformations[pick(len(transformations))], uses[n%len(uses)]
	length := []int{3, 5, 7, 8, 12, 30}[pick(6)]
	if origin == "unnamed" || origin == "extra variable" { // without the name of a secret, a short value is none
		length = max(length, 8)
	}
	if origin == "extra variable" && use.transforms { // a program may print what it makes of a version or a path
		origin = "vault file"
	}
	secret, word, file := p.secret(length), fmt.Sprintf("shown%dx", n), fmt.Sprintf("file%d", n)
	description := fmt.Sprintf("case %d: %d characters, %s, %s, by %s, into %s", n, length, origin, how.expression, way, use.task)
	for _, text := range []string{secret, how.apply(secret)} {
		p.forbid(text, description)
		if use.transforms {
			p.forbid(strings.Join(strings.Split(text, ""), "_"), description)
		}
	}
	if how.masked && length >= 8 && origin != "no_log" && !use.transforms {
		p.visible[word] = description
	}
	if strings.Contains(use.task, "ROOT") {
		previous := p.secret(length)
		p.forbid(previous, "the previous value in "+description)
		writeTree(p.t, p.root, map[string]string{file: "was" + word + "=" + previous + "\n"})
		if err := os.Chmod(filepath.Join(p.root, file), 0o644); err != nil {
			p.t.Fatal(err)
		}
	}

	expression := "(" + strings.ReplaceAll(how.expression, "X", p.plant(origin, n, secret)) + ")"
	task := strings.NewReplacer("TEXT", "was"+word+"={{ VALUE }}", "ROOT", p.root, "FILE", file).Replace(use.task)
	p.carry(way, n, expression, task)
}

// addFixedCases adds the cases that do not fit the pattern of addCase.
func (p *plantedProject) addFixedCases() {
	pin, lines, old := p.secret(7), []string{p.secret(20), p.secret(20), p.secret(6)}, p.secret(20)
	for _, text := range append(lines, pin, old) {
		p.forbid(text, "a fixed case")
	}
	p.files["group_vars/all/vault.yml"] += fmt.Sprintf("db_port: 5432\nregion: eu\nshop: {host: db1, password: %s}\nlong_key: \"%s\\n%s\\n\"\ntls_private_key: %q\n",
		pin, lines[0], lines[1], strings.Join(lines, "\n"))
	p.files["host_vars/h1.yml"] += "found_passwd_line: ann:x:1000:/bin/bash\nnss: {passwd: [files, sss]}\n"
	for i, text := range []string{
		"{{ db_port }} {{ region | upper }} {{ db_port + 1 }}", "{{ shop.host | replace('1', '2') }}", "{{ long_key | indent(4) }}",
		"{{ found_passwd_line.split(':') | last }}", "{{ nss.passwd | join(' ') }}",
		"{{ 'yes' if shop.password is defined else 'no' }}",
	} {
		word := fmt.Sprintf("fixed%dx", i)
		p.visible[word] = text
		p.task(`{copy: {content: "%s %s\n", dest: %s/%[1]s, mode: "0644"}, when: "shop.password | hash('md5') != ''"}`, word, text, p.root)
	}
	p.task(`{copy: {content: "key:\n  {{ tls_private_key | indent(2) }}\n", dest: %s/indented, mode: "0644"}}`, p.root)
	p.task(`{copy: {content: "pin {{ shop.password }}\n", dest: %s/edited, mode: "0644"}}`, p.root)
	p.task(`{lineinfile: {path: %s/edited, line: another, create: true}}`, p.root)
	p.task(`{slurp: {src: %s/edited}, register: slurped, when: not ansible_check_mode, tags: end}`, p.root)
	p.task(`{debug: {msg: "{{ slurped.content | default('') | b64decode }}"}, tags: end}`)
	p.task(`{copy: {content: "a", dest: "%s/by-{{ shop.password }}", mode: "0644"}}`, p.root)
	p.task(`{command: "cat %s/absent {{ shop.password }}", register: attempt, until: attempt is success, retries: 1, delay: 0, ignore_errors: true}`, p.root)

	// Other users cannot read these files, whatever their own modes are.
	writeTree(p.t, p.root, map[string]string{"closed/inner/conf": old + "\n"})
	for name, mode := range map[string]os.FileMode{"closed": 0o700, "closed/inner": 0o755, "closed/inner/conf": 0o644} {
		if err := os.Chmod(filepath.Join(p.root, name), mode); err != nil {
			p.t.Fatal(err)
		}
	}
	if err := os.Symlink("closed/inner/conf", filepath.Join(p.root, "link")); err != nil {
		p.t.Fatal(err)
	}
	content := p.secret(20)
	p.forbid(content, "the new content of a file in a closed directory")
	p.files["host_vars/h1.yml"] += "contents: " + content + "\n"
	p.task(`{lineinfile: {path: %s/link, line: "one {{ contents }}"}}`, p.root)
	p.task(`{blockinfile: {path: %s/closed/inner/conf, block: "two {{ contents }}"}}`, p.root)
	p.task(`{replace: {path: %s/closed/inner/conf, regexp: "^Z", replace: "{{ contents }}"}}`, p.root)
	p.task(`{copy: {dest: %s/closed/inner/conf, content: "{{ contents }}", mode: "0644"}}`, p.root)
	p.task(`{copy: {dest: %s/closed/new, content: "{{ contents }}", mode: "0644"}}`, p.root)
	p.task(`{file: {path: %s/later, state: directory, mode: "0750"}}`, p.root)
	p.task(`{copy: {dest: %s/later/new, content: "{{ contents }}", mode: "0644"}}`, p.root)
}

// addNeighbors adds edits of files whose other lines have secrets that the run does not know yet,
// or never does.
func (p *plantedProject) addNeighbors() {
	secret := func(length int) string {
		text := p.secret(length)
		p.forbid(text, "a line beside an edit")
		return text
	}
	files := map[string]string{
		"rotated":   fmt.Sprintf("workers 1\nauth %s\nlimit 1\nsig %s", secret(20), secret(6)),
		"env":       fmt.Sprintf("FIRST=%s\nSECOND=%s\n", secret(20), secret(20)),
		"converged": fmt.Sprintf("workers 1\nauth %s\n", secret(20)),
		"printed":   fmt.Sprintf("beside5x\nweb:$apr1$saltsalt$%s\npassword = %s\n", secret(22), secret(6)),
	}
	writeTree(p.t, p.root, files)
	for name := range files {
		if err := os.Chmod(filepath.Join(p.root, name), 0o644); err != nil {
			p.t.Fatal(err)
		}
	}
	p.files["group_vars/all/vault.yml"] += fmt.Sprintf("next_one: %s\nnext_two: %s\n", secret(20), secret(20))

	for _, word := range []string{"beside1x", "beside2x", "beside3x", "beside4x"} {
		p.visible[word] = "an edit beside a secret"
	}
	p.visible["beside5x"] = "debug: the output of cat"
	p.task(`{lineinfile: {path: %s/rotated, regexp: ^workers, line: workers beside1x}, register: edit}`, p.root)
	p.task(`{debug: {var: edit}}`)
	p.task(`{debug: {msg: edited}, loop: ["{{ edit }}"]}`)
	p.task(`{replace: {path: %s/rotated, regexp: ^limit 1, replace: limit beside2x}}`, p.root)
	p.task(`{blockinfile: {path: %s/rotated, block: beside3x}}`, p.root)
	p.task(`{lineinfile: {path: %s/rotated, regexp: ^auth, line: "auth {{ next_one }}"}}`, p.root)
	p.task(`{lineinfile: {path: %s/rotated, regexp: ^sig, line: "sig {{ next_two | hash }}"}, no_log: true}`, p.root)
	p.task(`{lineinfile: {path: %s/env, regexp: "^{{ item.k }}=", line: "{{ item.k }}={{ item.v }} # beside4x"}, `+
		`loop: [{k: FIRST, v: "{{ next_one }}"}, {k: SECOND, v: "{{ next_two }}"}]}`, p.root)
	p.task(`{lineinfile: {path: %s/converged, line: workers 1}}`, p.root)
	p.task(`{command: cat %s/printed, register: printed}`, p.root)
	p.task(`{debug: {var: printed.stdout}}`)
}

// newPlantedProject generates a project with that many cases. Its last task fails.
func newPlantedProject(t *testing.T, seed uint64, cases int) *plantedProject {
	t.Helper()
	p := &plantedProject{
		t: t, rng: rand.New(rand.NewPCG(seed, 0)), root: harness.OpenTempDir(t),
		extra: map[string]string{}, forbidden: map[string]string{}, visible: map[string]string{},
		files: map[string]string{
			"hosts":                      "h1 ansible_connection=local\nh2 ansible_connection=local\n",
			"ansible.cfg":                "[defaults]\ninventory = hosts\ninterpreter_python = auto_silent\n",
			"conf.j2":                    "# A comment\n{{ text }}\n",
			"library/spaced.py":          spacedModule,
			"filter_plugins/mirrored.py": mirroredFilter,
		},
	}
	for n := range cases {
		p.addCase(n)
	}
	p.addFixedCases()
	p.addNeighbors()
	p.task(`{name: The end, fail: {msg: "rejected {{ shop.password }}"}, when: not ansible_check_mode, tags: end}`)
	p.files["site.yml"] = "- name: \"Planted {{ play_token[1:] }}\"\n  hosts: h1\n  gather_facts: false\n  vars_files: [play.yml]\n  tasks:\n" + p.tasks.String()
	token := p.secret(12)
	p.forbid(token[1:], "the name of the play")
	p.files["play.yml"] = "play_token: " + token + "\n"
	p.files["group_vars/all/vault.yml"] = p.encrypt(p.files["group_vars/all/vault.yml"])
	return p
}

// expectNoLeak reports each planted value in texts, which are named by their places.
func (p *plantedProject) expectNoLeak(texts map[string]string) {
	p.t.Helper()
	leaks := 0
	for place, text := range texts {
		for value, description := range p.forbidden {
			if at := strings.Index(text, value); at >= 0 {
				leaks++
				p.t.Errorf("%s has %q of %s:\n%q", place, value, description, text[max(0, at-200):min(len(text), at+100)])
			}
		}
	}
	p.t.Logf("%d leaks of %d values in %d places", leaks, len(p.forbidden), len(texts))
}

// expectNoNeedlessHiding reports each task that masking covers, and that text does not show.
// Tasks whose description has one of the skipped texts do not count.
func (p *plantedProject) expectNoNeedlessHiding(place, text string, skipped ...string) {
	p.t.Helper()
	hidden, all := 0, 0
	for word, description := range p.visible {
		if slices.ContainsFunc(skipped, func(part string) bool { return strings.Contains(description, part) }) {
			continue
		}
		all++
		if !strings.Contains(text, word) {
			hidden++
			p.t.Errorf("%s hides %s", place, description)
		}
	}
	p.t.Logf("%s: %d of %d tasks are hidden needlessly", place, hidden, all)
}
