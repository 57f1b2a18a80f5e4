package playbooks

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
)

// succeeds runs site.yml, which asserts its own results, with fast paths on and off.
func succeeds(t *testing.T, files map[string]string) {
	t.Helper()
	for _, fastPaths := range []string{"on", "off"} {
		l := harness.ProjectWith(t, files)
		l.Env = append(l.Env, "VOLANT_FAST_PATHS="+fastPaths)
		if out, code := l.Run(time.Minute, "volant", "playbook", "-i", "hosts", "site.yml"); code != 0 {
			t.Errorf("fast paths %s: expected exit code 0, got %d:\n%s", fastPaths, code, out)
		}
	}
}

// The values are those of ansible-core 2.19.12, except that it cannot read app.db.
func TestEntriesAreRenderedOneByOne(t *testing.T) {
	succeeds(t, map[string]string{
		"hosts": "web1\ndb1 ansible_host=10.0.0.5\n",
		"db.j2": "{{ hostvars.web1.app.db }}",
		"group_vars/all.yml": `
app: {name: "{{ inventory_hostname }}", db: "{{ hostvars['db1'].ansible_host }}"}
d: {name: "{{ inventory_hostname }}", bad: "{{ nope }}", sub: {x: "{{ inventory_hostname }}", bad: "{{ 1/0 }}"}}
l: ["{{ inventory_hostname }}", "{{ lookup('pipe', 'touch unread') }}"]
via: "{{ d }}"
ring: "{{ hostvars.db1.ring }}"
`,
		"site.yml": `
- hosts: web1
  gather_facts: false
  tasks:
  - assert:
      that:
      - hostvars.db1.app.name == 'db1'
      - hostvars.db1.app.db | default('x') == 'x'
      - hostvars.db1.app.db == '10.0.0.5'
      - lookup('template', 'db.j2') == '10.0.0.5'
      - hostvars.db1.d.sub.x ~ hostvars.db1.l[0] ~ hostvars.db1.via.name == 'db1db1db1'
      - hostvars.db1.d | length == 3 and hostvars.db1.d.bad is undefined
      - groups.all | map('extract', hostvars, ['d', 'name']) == ['web1', 'db1']
      - hostvars.values() | map(attribute='d.name') == ['web1', 'db1']
      - vars.d.name ~ lookup('vars', 'd').name ~ hostvars.db1.get('d').get('name') == 'web1web1db1'
      - (hostvars.db1.l + l)[::2] == ['db1', 'web1']
      - "[d] | items2dict(key_name='name', value_name='name') == {'web1': 'web1'}"
      - "[d] | rekey_on_member('name') | list == ['web1']"
      - "'unread' is not exists"
  - {set_fact: {app_of_db1: "{{ hostvars.db1.app }}"}}
  - {debug: {msg: "{{ hostvars.db1.d }}"}, register: whole, ignore_errors: true}
  - {debug: {msg: "{{ hostvars.web1.ring }}"}, register: cycle, ignore_errors: true}
  - assert:
      that:
      - "app_of_db1 == {'name': 'db1', 'db': '10.0.0.5'}"
      - whole is failed and cycle is failed
`,
	})
}

// The values are those of ansible-core 2.19.12.
func TestChangesDuringARunAreSeenAsInAnsibleCore(t *testing.T) {
	succeeds(t, map[string]string{
		"hosts": "a ansible_connection=local ansible_python_interpreter=/usr/bin/python3\nb\nc\n", "host_vars/b.yml": "of_host: 1\n", "host_vars/a.yml": "own: 1\n",
		"played.yml": "played: 1\n", "included.yml": "included: 1\n", "old.yml": "- set_fact: {old: 1}\n", "t.j2": "1",
		"site.yml": `
- hosts: a
  gather_facts: false
  vars_files: [played.yml, later.yml]
  vars:
    n: "{{ lookup('pipe', 'echo >> count; wc -l < count') | int }}"
    n2: "{{ n }}"
    m: {n: "{{ n }}"}
  tasks:
  - include_vars: included.yml
  - assert: {that: "[played, included, own, lookup('file', 't.j2'), lookup('template', 't.j2')] == [1, 1, 1, '1', '1']"}
  - shell: |
      cd {{ playbook_dir }}
      sed -i s/1/2/ played.yml included.yml old.yml t.j2 host_vars/*
      echo 'later: 2' > later.yml
      echo 'of_host: 2' > host_vars/c.yml
      echo '- set_fact: {new: 2}' > new.yml
  - include_vars: included.yml
  - include_tasks: old.yml
  - include_tasks: new.yml
  - assert:
      that:
      - "[played, later, included, old, new, own] == [2, 2, 2, 2, 2, 1]"
      - lookup('file', 't.j2') ~ lookup('template', 't.j2') == '22'
  - shell: sed -i s/2/3/ {{ playbook_dir }}/old.yml
  - meta: refresh_inventory
  - include_tasks: old.yml
  - set_fact: {seen: ["{{ n }}", "{{ n }}", "{{ n - n }}", "{{ m.n - m.n }}", "{{ n2 - n }}"]}
  - assert: {that: [old == 2, "seen[1] - seen[0] == 1", "seen[2:] == [0, 0, -1]"]}
- hosts: b,c
  gather_facts: false
  tasks:
  - assert: {that: of_host == 2}
`,
	})
}

func TestAccumulatingLoopsKeepEveryResult(t *testing.T) {
	succeeds(t, map[string]string{"hosts": "a\n", "site.yml": `
- hosts: a
  gather_facts: false
  vars: {xs: [], d: {}, s: ""}
  tasks:
  - set_fact:
      xs: "{{ xs + [{'n': item}] }}"
      d: "{{ d | combine({'k' ~ item: item}) }}"
      s: "{{ s ~ item ~ ',' }}"
    loop: "{{ range(100) | list }}"
    when: item != 99
    register: r
  - assert:
      quiet: true
      that:
      - facts.xs | map(attribute='n') == range(item + 1) | list
      - facts.d.values() | list == range(item + 1) | list and facts.d['k' ~ item] == item and 'k' ~ (item + 1) not in facts.d
      - facts.s == range(item + 1) | join(',') ~ ','
      - xs | length == 99 and d.k98 == 98 and s.endswith(',98,')
    loop: [0, 15, 16, 17, 50, 98]
    vars: {facts: "{{ r.results[item].ansible_facts }}"}
`})
}

func TestFilesAsEditorsSaveThem(t *testing.T) {
	const bom = "\ufeff"
	wide := func(text string) string {
		var b []byte
		for _, u := range utf16.Encode([]rune(bom + text)) {
			b = append(b, byte(u&0xff), byte(u>>8))
		}
		return string(b)
	}
	play := "- hosts: all\n  gather_facts: false\n  tasks: [debug: {msg: \"{{ ansible_play_hosts | join }} {{ ansible_forks }} {{ v | default }}\"}]\n"
	for name, c := range map[string]struct {
		file, content, args string
		code                int
		want                string
	}{
		"Latin-1 configuration":   {"ansible.cfg", "# caf\xe9\n[defaults]\nforks = 7\n", "", 0, `"ab 7 "`},
		"BOM configuration":       {"ansible.cfg", bom + "[defaults]\r\nforks = 7\r\n", "", 0, `"ab 7 "`},
		"UTF-16 configuration":    {"ansible.cfg", wide("[defaults]\n"), "", 5, "UTF-16"},
		"BOM inventory":           {"hosts", bom + "[web]\r\nc\r\n", "", 0, `"c `},
		"BOM limit":               {"f", bom + "a\r\nb\r\n", "-l @f", 0, `"ab `},
		"CR limit":                {"f", "a\rb\r", "-l @f", 0, `"ab `},
		"UTF-16 limit":            {"f", wide("a\r\n"), "-l @f", 1, "UTF-16"},
		"empty limit":             {"f", bom + "\r\n", "-l @f", 1, "The limit '@f' is empty"},
		"BOM variables":           {"f", bom + "v: x\r\n", "-e @f", 0, ` x"`},
		"directory of variables":  {"f/a", "", "-e @f", 4, "Is a directory"},
		"directory in vars_files": {"site.yml", play + "  vars_files: [.]\n", "", 4, "Is a directory"},
		"BOM password":            {"f", bom + "secret\n", "--vault-password-file f", 0, "has a byte order mark"},
		"many expressions":        {"host_vars/a", "v: \"" + strings.Repeat("{{ v2.a.a.a.a|d }}", 21000) + "x\"\n", "", 0, ` x"`},
	} {
		files := map[string]string{"hosts": "a\nb\n", "site.yml": play}
		files[c.file] = c.content
		l := harness.ProjectWith(t, files)
		out, code := l.Run(time.Minute, "volant", strings.Fields("playbook -i hosts site.yml "+c.args)...)
		if code != c.code || !strings.Contains(out, c.want) {
			t.Errorf("%s: expected exit code %d and %q, got %d:\n%s", name, c.code, c.want, code, harness.Tail(out))
		}
	}
}

func TestAskWithoutAMatchLimitsToNoHost(t *testing.T) {
	l := harness.ProjectWith(t, map[string]string{
		"hosts": "a ansible_connection=local\n", "site.yml": "- hosts: all\n  gather_facts: false\n  tasks: [debug: ]\n",
	})
	for _, question := range []string{"file /no/such/file", "no such question at all"} {
		l.Run(time.Minute, "/bin/sh", "-c", `"$0" ask -i hosts --hosts "$1" > f`, filepath.Join(l.Bin, "volant"), question)
		written, _ := os.ReadFile(filepath.Join(l.Home, "f"))
		out, code := l.Run(time.Minute, "volant", "playbook", "-i", "hosts", "--limit", "@f", "site.yml")
		if string(written) != "!all\n" || code != 1 || !strings.Contains(out, "no hosts to target") {
			t.Errorf("%s: expected a limit that leaves no host, got %q and exit code %d:\n%s", question, written, code, out)
		}
	}
}

func TestCheckNamesAnUnreadableFile(t *testing.T) {
	testneed.Programs(t, "setpriv")
	const play = "- hosts: all\n"
	l := harness.ProjectWith(t, map[string]string{"shop/web.yml": play, "shop/db.yml": play})
	const script = `chmod 0 shop/db.yml
test "$(id -u)" != 0 || set -- setpriv --bounding-set=-dac_override,-dac_read_search --inh-caps=-all
"$@" "$0" check shop`
	out, code := l.Run(time.Minute, "/bin/sh", "-c", script, filepath.Join(l.Bin, "volant"))
	l.Want(out, code, 0, "shop/db.yml", "it is not readable", "1 warning")
}

func TestCheckOfARole(t *testing.T) {
	l := harness.ProjectWith(t, map[string]string{
		"web/meta/main.yml": "", "web/examples/site.yml": "- hosts: all\n  roles: [acme.web]\n",
		"web/tasks/main.yml": `- include_tasks: "{{ role_path }}/tasks/more.yml"
- include_tasks: "{{ ansible_os_family }}.yml"
- acme.cloud.one:
- acme.cloud.two:
`,
		"web/tasks/more.yml": "- ping:\n  when: wanted | default('') | bool\n",
	})
	out, code := l.Run(time.Minute, "volant", "check", "web")
	for _, want := range []string{
		"web/tasks/more.yml:2:9\n    The `bool` filter", "Includes that were not checked:\n  web/tasks/main.yml:2:3\n",
		"This playbook was not checked", "uses these plugins from it: one, two.", "1 problem, 2 warnings",
	} {
		if code != 4 || !strings.Contains(out, want) {
			t.Errorf("expected exit code 4 and %q, got %d:\n%s", want, code, out)
		}
	}
}
