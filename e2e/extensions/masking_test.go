package extensions

import (
	"os"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
)

// maskingProject returns a project, and a function that runs volant in it and expects success.
func maskingProject(t *testing.T, files map[string]string, env ...string) (*harness.Lab, func(args ...string) string) {
	t.Helper()
	l := harness.ProjectWith(t, files)
	l.Env = append(l.Env, env...)
	return l, func(args ...string) string {
		t.Helper()
		out, code := l.RunEnv(l.Env, time.Minute, "volant", args...)
		l.Want(out, code, 0)
		return out
	}
}

func wantMasked(t *testing.T, where, text string, shown, hidden []string) {
	t.Helper()
	for _, s := range shown {
		if !strings.Contains(text, s) {
			t.Errorf("want %q in %s:\n%s", s, where, text)
		}
	}
	for _, s := range hidden {
		if strings.Contains(text, s) {
			t.Errorf("want no %q in %s:\n%s", s, where, text)
		}
	}
}

func TestMaskingFollowsCoreBehavior(t *testing.T) {
	for behavior, known := range map[string]string{"2.19": "from-the-vault role-argument", "2.22": "$REDACTED$ $REDACTED$"} {
		l, volant := maskingProject(t, map[string]string{
			"password":                        "vault-password",
			"vault.yml":                       "vaulted: from-the-vault\n",
			"roles/r/meta/argument_specs.yml": "argument_specs: {main: {options: {arg: {no_log: true}}}}\n",
			"site.yml": `
- hosts: localhost
  gather_facts: false
  vars_files: [vault.yml]
  vars: {arg: role-argument}
  roles: [r]
  tasks:
    - debug: {msg: "explicit {{ ('q' ~ 7) | register_secret }} known {{ vaulted }} {{ arg }}"}
    - debug: {msg: "{{ ['unregistered'] | register_secret }}"}
      ignore_errors: true
    - assert: {that: "('a q' ~ 7) | mask_secrets('#') == 'a #'"}
    - debug: {msg: skipped}
      when: false
`,
		}, "VOLANT_CORE_BEHAVIOR="+behavior, "ANSIBLE_LOG_PATH=log", "ANSIBLE_VAULT_PASSWORD_FILE=password", "ANSIBLE_CALLBACK_RESULT_INDENTATION=2")
		volant("vault", "encrypt", "vault.yml")
		out := volant("playbook", "site.yml", "-e", "ansible_display_skipped_hosts={{ 1 > 2 }}")
		log, err := os.ReadFile(l.Home + "/log")
		if err != nil {
			t.Fatal(err)
		}
		for where, text := range map[string]string{"the output": out, "the log": string(log)} {
			wantMasked(t, where+" of "+behavior, text, []string{"\n  \"msg\": \"explicit $REDACTED$ known " + known + `"`, "content redacted"}, []string{"unregistered", "skipping:"})
		}
		wantMasked(t, "the record of "+behavior, volant("runs", "text", "last"), []string{"explicit ******** known ******** ********"}, []string{"unregistered"})
	}
}

func TestSecretsOfModulesAndPluginsAreShared(t *testing.T) {
	core := testneed.NewestCore(t)
	_, volant := maskingProject(t, map[string]string{
		"library/login.py": `
from ansible.module_utils.basic import AnsibleModule
from ansible.module_utils.secrets import mask_secrets

module = AnsibleModule({'pin': {'no_log': True}, 'known': {}})
module.exit_json(echo=module.params['pin'], masked=mask_secrets(module.params['known']))
`,
		"filter_plugins/own.py": `
from ansible.module_utils.secrets import mask_secrets, register_secret

class FilterModule:
    def filters(self):
        return {'py_register': register_secret, 'py_mask': mask_secrets}
`,
		"callback_plugins/spy.py": `
from ansible.plugins.callback import CallbackBase

class CallbackModule(CallbackBase):
    def v2_runner_on_ok(self, result):
        print('reversed', str(result.result.get('echo'))[::-1])
`,
		"site.yml": `
- hosts: localhost
  gather_facts: false
  tasks:
    - login: {pin: "{{ 'zq' ~ 7 }}", known: "{{ 'of-a-plugin' | py_register }}"}
      register: python
    - uri: {url: "file:///nonexistent/of-a-native", url_password: of-a-native}
      ignore_errors: true
    - assert:
        that:
          - python.echo | length == 3
          - python.masked == '$REDACTED$'
          - python.echo | py_mask == '$REDACTED$'
    - debug: {msg: "all {{ python.echo }} of-a-plugin of-a-native"}
    - debug: {msg: "long of-a-plugin of-a-native"}
`,
	}, "VOLANT_ANSIBLE_CORE="+core, "VOLANT_CORE_BEHAVIOR=2.22")
	hidden := []string{"zq7", "7qz", "of-a-plugin", "of-a-native"}
	wantMasked(t, "the output", volant("playbook", "-v", "site.yml"), []string{"all $REDACTED$ $REDACTED$ $REDACTED$", "reversed $DETCADER$"}, hidden)
	// The record hides the module's result, and the task that uses it.
	recorded := []string{"uses the result of a hidden task", "long ******** ********"}
	wantMasked(t, "the record", volant("runs", "events", "last"), recorded, hidden)
}
