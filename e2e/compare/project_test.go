package compare

import (
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
)

func TestTasksThatReadCachedFactsAreNotTheSame(t *testing.T) {
	t.Parallel()
	files := map[string]string{
		"hosts":       localHosts,
		"ansible.cfg": "[defaults]\nfact_caching = jsonfile\nfact_caching_connection = cache\ngathering = smart\n",
		"cache/w1":    `{"shade": "dark", "_ansible_facts_gathered": true, "ansible_system": "Linux", "ansible_kernel": "1.0"}`,
		"cache/s1_w1": `{"__payload__": "{\"color\": \"green\", \"ansible_system\": \"Linux\"}"}`,
		"site.yml": `- hosts: w1
  gather_subset: ["!all", "!min", platform]
  vars: {indirect: "{{ shade | default('light') }}"}
  tasks:
    - {name: same, debug: {msg: "{{ other | default(1) }} {{ ansible_facts.system }}"}}
    - {name: fact cache, debug: {msg: "{{ ansible_facts.kernel }}"}}
    - {name: fact cache, debug: {msg: "{{ indirect }}"}}
    - {name: fact cache, debug: , when: color is defined}
    - {name: runs match, set_fact: {color: blue}}
    - {name: runs match, debug: {msg: "{{ color }}"}}
    - {name: fact cache, debug: , when: "'color' in ansible_facts"}
`,
	}
	l := harness.ProjectWith(t, files)
	r, _ := report(l, harness.Reference(t), 3, "-i", "hosts")
	wantNamedVerdicts(t, r, files)
}

func TestOldestCoreAndVolantShareTheFactCache(t *testing.T) {
	core := testneed.OldCore(t)
	t.Parallel()
	l := harness.ProjectWith(t, map[string]string{
		"hosts":       localHosts,
		"ansible.cfg": "[defaults]\nfact_caching = jsonfile\nfact_caching_connection = cache\n[volant]\ncore_behavior = 2.16\n",
		"cache/w1":    `{"trail": "start"}`,
		"site.yml": `- hosts: w1
  gather_facts: false
  tasks:
    - set_fact: {trail: "{{ trail }}+", cacheable: true}
    - debug: {msg: "<{{ trail }}>"}
`,
	})
	want := "<start"
	for _, command := range [][]string{{"volant", "playbook"}, {core + "/bin/ansible-playbook"}, {"volant", "playbook"}} {
		want += "+"
		out, code := l.Run(2*time.Minute, command[0], append(command[1:], "-i", "hosts", "site.yml")...)
		l.Want(out, code, 0, want+">")
	}
}

// The project also has a callback beside its playbook, which the self-test cannot load.
func TestPasswordsBehindOtherVariablesAreHidden(t *testing.T) {
	t.Parallel()
	l := harness.ProjectWith(t, map[string]string{
		"hosts":       localHosts,
		"ansible.cfg": "[defaults]\nstdout_callback = team\n",
		"callback_plugins/team.py": `from ansible.plugins.callback import CallbackBase
class CallbackModule(CallbackBase):
    CALLBACK_VERSION, CALLBACK_TYPE, CALLBACK_NAME = 2.0, "stdout", "team"
`,
		"site.yml": `- hosts: w1
  gather_facts: false
  vars:
    differs: "{{ '/a/b' | basename }}"
    db_password: PlainPW66
    db: {user: shown_user, password: NestedPW77}
    login: "u {{ db_password | lower }}"
    nested: "u {{ db.password }}"
  tasks:
    - debug: {msg: "{{ differs }} {{ login }}"}
    - debug: {msg: "{{ differs }} {{ nested }}"}
    - debug: {msg: "{{ differs }} {{ db.user }}"}
`,
	})
	out, code := runCompare(l, plantedFilter(t), "-i", "hosts")
	l.Want(out, code, 1, "shown_user")
	if strings.Contains(out, "plainpw66") || strings.Contains(out, "NestedPW77") {
		t.Errorf("expected no password in the report:\n%s", out)
	}
}
