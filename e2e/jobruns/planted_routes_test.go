package jobruns_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
)

// expectRecorded checks that the records of a lab's controller have the texts, and nothing with
// "hush".
func expectRecorded(l *harness.Lab, texts ...string) {
	l.T.Helper()
	stored := map[string]string{}
	addStored(l.T, stored, filepath.Join(l.Home, "state", "records"))
	all := ""
	for _, text := range stored {
		all += text
	}
	for line := range strings.Lines(all) {
		if strings.Contains(strings.ToLower(line), "hush") {
			l.T.Errorf("expected no secret in %s", line)
		}
	}
	for _, text := range texts {
		if !strings.Contains(all, text) {
			l.T.Errorf("expected the records to have %q:\n%s", text, harness.Tail(all))
		}
	}
}

func TestMarksHoldInAResumedRun(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, "process", "1")
	l.File("host_vars/h1.yml", "pin_password: hushed\napi_token: hush-hush-1\n")
	l.File("value", "hush-computed")
	l.File("site.yml", fmt.Sprintf(`
- hosts: h1
  gather_facts: false
  tasks:
  - set_fact: {a: "{{ pin_password }}"}
  - set_fact: {b: "{{ api_token }}"}
  - set_fact: {c: "{{ api_token[:6] }}"}
  - {command: cat %[1]s/value, register: d, no_log: true}
  - shell: touch %[1]s/started; until [ -e %[1]s/go ]; do sleep 0.05; done
    ignore_errors: true
  - debug: {msg: "{{ a }}"}
  - debug: {msg: "visible {{ b }}"}
  - debug: {msg: "{{ c }}"}
  - debug: {msg: "{{ d.stdout }}"}
`, l.Home))
	l.Interrupted(func() bool { return harness.Exists(filepath.Join(l.Home, "started")) }, "playbook", "-i", l.Inventory(), "site.yml")
	l.File("go", "")
	out, code := l.Run(time.Minute, "volant", "playbook", "--resume", "last")
	l.Want(out, code, 0, "hush-computed")
	expectRecorded(l, "visible ********", "uses the result of a hidden task")
}

// TestUndoDoesNotRecordAFormerSecretInAPath previews an undo that does not know the secret of the
// run.
func TestUndoDoesNotRecordAFormerSecretInAPath(t *testing.T) {
	t.Parallel()
	l, root := harness.NewLab(t, "process", "1"), harness.OpenTempDir(t)
	l.File("ansible.cfg", "[volant]\nundo_tracked = "+root+"\n")
	out, code := l.Playbook(`
- hosts: h1
  gather_facts: false
  tasks:
  - copy: {content: a, dest: "{{ root }}/{{ api_token }}.conf", mode: "0644"}
  - copy: {content: b, dest: "{{ root }}/{{ pin_password }}.conf", mode: "0644"}
  - copy: {content: "{{ pin_password }}\n", dest: "{{ root }}/ordinary.conf", mode: "0644"}
  - command: touch {{ root }}/{{ api_token }}.stamp
`, "-e", "api_token=hush-hush-1 pin_password=hushed root="+root)
	l.Want(out, code, 0)
	for _, args := range []string{"undo last --check --diff", "undo last --yes --diff"} {
		out, _ = l.Run(time.Minute, "volant", append(strings.Fields(args), "-i", l.Inventory())...)
		if !strings.Contains(out, "ordinary.conf") {
			t.Errorf("expected volant %s to name the ordinary file:\n%s", args, out)
		}
	}
	if harness.Exists(filepath.Join(root, "hush-hush-1.conf")) {
		t.Errorf("expected the undo to remove the file:\n%s", out)
	}
	expectRecorded(l, `"type":"undone"`, "ordinary.conf")
}

const reversingAction = `
from ansible.plugins.action import ActionBase

class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        return {"changed": True, "msg": self._templar.template(task_vars[self._task.args["variable"]])[::-1]}
`

// TestMarksHoldWherePythonRenders uses an action in Python, and a host without an agent.
func TestMarksHoldWherePythonRenders(t *testing.T) {
	t.Parallel()
	l, root := harness.NewLab(t, "process", "1"), harness.OpenTempDir(t)
	l.File("host_vars/h1.yml", "api_token: 1-hsuh-hsuh\nplain: elbisiv\nansible_become_password: '{{ api_token }}'\n")
	l.File("action_plugins/reversing.py", reversingAction)
	l.File("conf.j2", "{{ api_token | reverse }}\n")
	out, code := l.Playbook(`
- hosts: h1
  gather_facts: false
  tasks:
  - reversing: {variable: api_token}
  - reversing: {variable: plain}
- hosts: h1
  gather_facts: false
  vars: {volant_agent: none}
  tasks:
  - template: {src: conf.j2, dest: `+root+`/conf, mode: "0644"}
  - command: echo ordinary-{{ 6 * 7 }}
`, "--diff")
	l.Want(out, code, 0, "+hush-hush-1")
	expectRecorded(l, "visible", "ordinary-42", "transforms a secret")
}

// TestMarksHoldInSharedTemplates has enough hosts for them to share the result of a template.
func TestMarksHoldInSharedTemplates(t *testing.T) {
	t.Parallel()
	inventory := "[all:vars]\nansible_connection=local\n[all]\n"
	for i := range 20 {
		inventory += fmt.Sprintf("h%d pin_password=hush%c api_token=hush-hush-%[1]d\n", i, 'a'+i)
	}
	l := harness.ProjectWith(t, map[string]string{"hosts": inventory, "site.yml": `
- hosts: all
  gather_facts: false
  tasks:
  - debug: {msg: "{% for h in groups.all %}{{ hostvars[h].pin_password }} {% endfor %}"}
  - debug: {msg: "{% for h in groups.all %}{{ hostvars[h].api_token[:6] }} {% endfor %}"}
  - debug: {msg: "{% for h in groups.all[5:] if h != inventory_hostname %}{{ hostvars[h].pin_password }} {% endfor %}"}
  - debug: {msg: "visible {{ groups.all | map('extract', hostvars, 'api_token') | join(' ') }}"}
`})
	out, code := l.Run(time.Minute, "volant", "playbook", "-i", "hosts", "site.yml")
	l.Want(out, code, 0, "husht")
	expectRecorded(l, "visible ******** ********")
}
