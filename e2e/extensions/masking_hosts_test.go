package extensions

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"volant/internal/testkit/testneed"
)

const loginModule = `
from ansible.module_utils.basic import AnsibleModule

module = AnsibleModule({'pin': {'no_log': True}, 'other': {'no_log': True}, 'text': {}, 'repeat': {'type': 'int'}})
pin = module.params['pin']
module.no_log_values.add('added-later')
if module.params['repeat']:
    from ansible.module_utils.secrets import register_secret
    register_secret('x' * module.params['repeat'])
module.exit_json(echo=pin, text=module.params['text'], ansible_facts={'login': ['as ' + pin, 'added-later']})
`

// filesText returns the content of the files that match a pattern, which must be n.
func filesText(t *testing.T, pattern string, n int) string {
	t.Helper()
	paths, _ := filepath.Glob(pattern)
	if len(paths) != n {
		t.Fatalf("got the files %q for %s, want %d", paths, pattern, n)
	}
	var all strings.Builder
	for _, path := range paths {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		all.Write(data)
	}
	return all.String()
}

func TestNoLogValuesAreRemovedBeforeBehavior222(t *testing.T) {
	for name, core := range map[string][]string{"newest": {"VOLANT_ANSIBLE_CORE=" + testneed.NewestCore(t)}, "reference": nil} {
		l, volant := maskingProject(t, map[string]string{
			"library/login.py": loginModule,
			"site.yml": `
- hosts: localhost
  gather_facts: false
  vars: {ansible_async_dir: "{{ playbook_dir }}/jobs", pin: "{{ 'of-a-module' | register_secret }}"}
  tasks:
    - login: {pin: "{{ pin }}", other: module-too, text: of-a-module-too}
      register: direct
    - login: {pin: of-a-job}
      async: 60
      poll: 0
      register: python
    - uri: {url: "file:///nonexistent/of-a-native", url_password: of-a-native}
      async: 60
      poll: 0
      register: native
    - async_status: {jid: "{{ item.ansible_job_id }}"}
      loop: ["{{ python }}", "{{ native }}"]
      loop_control: {label: job}
      register: job
      until: job is finished
      retries: 50
      delay: 1
      failed_when: false
    - assert: {that: ["direct.echo == 'VALUE_SPECIFIED_IN_NO_LOG_PARAMETER'", "direct.text == '********-too'"]}
`,
		}, append(core, "ANSIBLE_CACHE_PLUGIN=jsonfile", "ANSIBLE_CACHE_PLUGIN_CONNECTION=facts")...)
		volant("playbook", "site.yml")
		hidden := []string{"of-a-", "added-later"}
		wantMasked(t, "the job files of the "+name+" core", filesText(t, l.Home+"/jobs/j*", 2), []string{"as ********", "nonexistent/********"}, hidden)
		wantMasked(t, "the fact cache of the "+name+" core", filesText(t, l.Home+"/facts/*", 1), []string{"as ********"}, hidden)
	}
}

func TestShortSecretsOfHostsAreMaskedInNamesAndStatistics(t *testing.T) {
	l, volant := maskingProject(t, map[string]string{
		"library/login.py": loginModule,
		"site.yml": `
- hosts: localhost
  gather_facts: false
  vars: {pin: "{{ 'Z' ~ 'Q7' }}"}
  tasks:
    - login: {pin: "{{ pin }}"}
    - name: "task {{ pin }}"
      debug: {msg: changed}
      changed_when: true
      notify: topic
    - set_stats: {data: {all: "run {{ pin }}"}}
    - set_stats: {data: {one: "host {{ pin }}"}, per_host: true}
    - debug: {msg: looped}
      loop: ["label {{ pin }}"]
  handlers:
    - {name: "handler {{ pin }}", listen: topic, debug: {msg: handled}}
`,
	}, "VOLANT_ANSIBLE_CORE="+testneed.NewestCore(t), "ANSIBLE_SHOW_CUSTOM_STATS=1", "ANSIBLE_CALLBACKS_ENABLED=junit", "JUNIT_OUTPUT_DIR=junit")
	env, hidden := l.Env, []string{"ZQ7"}
	for _, callback := range []string{"default", "json", "volant.jsonl"} {
		l.Env = append(slices.Clip(env), "ANSIBLE_STDOUT_CALLBACK="+callback)
		wantMasked(t, callback, volant("playbook", "-vv", "site.yml"), []string{"task $REDACTED$", "handler $REDACTED$"}, hidden)
	}
	wantMasked(t, "junit", filesText(t, l.Home+"/junit/*", 3), []string{"task $REDACTED$"}, hidden)
	wantMasked(t, "the record", volant("runs", "events", "last"), []string{"task ********", "handler ********", "run ********", "host ********", "label ********"}, hidden)
}

func TestSecretsOverOtherConnectionsAreLimited(t *testing.T) {
	_, volant := maskingProject(t, map[string]string{
		"library/login.py": loginModule,
		"action_plugins/own.py": `
from ansible.plugins.action import ActionBase
from ansible.plugins.loader import connection_loader

class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        self._connection = connection_loader.get('local', self._play_context)
        self._connection.set_options()
        self._connection._shell.set_options()
        return self._execute_module('login', self._task.args, task_vars=task_vars)
`,
		"connection_plugins/near.py": `
from ansible.plugins.connection import local

DOCUMENTATION = local.DOCUMENTATION.replace('name: local', 'name: near')

class Connection(local.Connection):
    transport = 'near'
`,
		"site.yml": `
- hosts: localhost
  gather_facts: false
  vars: {ansible_python_interpreter: "{{ ansible_playbook_python }}"}
  tasks:
    - own: {pin: of-an-action}
    - {own: {pin: p1, repeat: 70000}, register: action, ignore_errors: true}
    - {login: {pin: of-a-connection}, vars: {ansible_connection: near}}
    - {login: {pin: p2, repeat: 5000000}, vars: {ansible_connection: near}, register: connection, ignore_errors: true}
    - assert: {that: "'its result was discarded' in item"}
      loop: ["{{ action.msg }}", "{{ connection.msg }}"]
    - debug: {msg: all of-an-action of-a-connection}
`,
	}, "VOLANT_ANSIBLE_CORE="+testneed.NewestCore(t), "ANSIBLE_REMOTE_TMP="+t.TempDir())
	wantMasked(t, "the output", volant("playbook", "-v", "site.yml"), []string{"all $REDACTED$ $REDACTED$"}, []string{"of-a"})
}

func TestErrorsAndQuotingShowNoSecret(t *testing.T) {
	_, volant := maskingProject(t, map[string]string{"site.yml": `
- hosts: localhost
  gather_facts: false
  vars: {quoted: "it's \"Z{{ 'Q' }}\""}
  tasks:
    - {command: "echo Z{{ 'Q' }}7", no_log: true, register: {plain: "{}[_task.result.stdout]"}, ignore_errors: true}
    - debug: {var: plain}
    - debug: {msg: "repr {{ [quoted | register_secret] | string }}"}
`}, "VOLANT_CORE_BEHAVIOR=2.22")
	_, later, _ := strings.Cut(volant("playbook", "site.yml"), "TASK [debug]")
	wantMasked(t, "the output of later tasks", later, []string{"the task has no_log", "repr ['$REDACTED$']"}, []string{"ZQ"})
}
