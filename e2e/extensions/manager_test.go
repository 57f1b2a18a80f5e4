package extensions

import (
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
)

// managing is an action like evaluating, with functions that run an expression elsewhere.
const managing = `import copy, inspect, json, multiprocessing, operator, pickle
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from ansible.plugins.action import ActionBase
from ansible.utils.display import Display
from ansible.vars.hostvars import HostVarsVars

def of(name, **more):
    task = action._task
    manager = task.get_variable_manager()
    given = {"play": task.get_play(), "task": task, "host": manager._inventory.get_host(name), **more}
    named = {"host": name} if "host" in inspect.signature(HostVarsVars).parameters else {}  # since 2.19
    return HostVarsVars(manager.get_vars(**given), loader=action._loader, **named)

def greeting(name):
    return str(of(name)["greeting"])

def said(name):
    return str(dict(of(name, task=None))["told"])

def processes(function, items, method="fork"):
    with ProcessPoolExecutor(3, mp_context=multiprocessing.get_context(method)) as pool:
        return list(pool.map(function, items))

def threads(function, items):
    with ThreadPoolExecutor(4) as pool:
        return list(pool.map(function, items))

def forever():
    while True:
        greeting("a")

def killed():
    child = multiprocessing.get_context("fork").Process(target=forever)
    child.start()
    child.join(0.05)
    child.kill()
    child.join()

def pickled(thing):
    return pickle.loads(pickle.dumps(thing))

class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        global action
        action = self
        return {"value": eval(self._task.args["of"], {**globals(), "self": self, "task_vars": task_vars})}
`

// TestVaultOfAPluginIsMasked decrypts with ansible-core's own VaultLib and the run's passwords.
func TestVaultOfAPluginIsMasked(t *testing.T) {
	t.Parallel()
	l := harness.ProjectWith(t, map[string]string{
		"action_plugins/value.py": managing + `
from ansible.parsing.vault import VaultLib, VaultSecret

def opened(vault):
    return vault.decrypt(open("secret.txt").read()).decode()

def own_password():
    vault = VaultLib([("default", VaultSecret(b"of the plugin"))])
    return vault.decrypt(vault.encrypt("public text")).decode()
`,
		"password":   "vault-password-1\n",
		"secret.txt": "the-content-of-the-vault",
		"site.yml":   "- {hosts: localhost, gather_facts: false, tasks: [{value: {of: '{{ of }}'}, changed_when: true}]}\n",
	})
	l.Env = append(l.Env, "ANSIBLE_VAULT_PASSWORD_FILE=password")
	out, code := l.Run(time.Minute, "volant", "vault", "encrypt", "secret.txt")
	l.Want(out, code, 0)
	for _, of := range []string{
		"[opened(VaultLib(self._loader._vault.secrets)), own_password()]",
		"[processes(opened, [self._loader._vault]), own_password()]",
	} {
		out, code = l.Run(time.Minute, "volant", "playbook", "site.yml", "-e", "{of: '"+of+"'}")
		l.Want(out, code, 0)
		out, code = l.Run(time.Minute, "volant", "runs", "events", "last", "--format", "record")
		l.Want(out, code, 0, "changed")
		if strings.Contains(out, "the-content-of-the-vault") {
			t.Errorf("%s: the record has the content of the vault:\n%s", of, out)
		}
	}
}

func TestPrintsOfPluginsWithSecretsAreHidden(t *testing.T) {
	t.Parallel()
	l := harness.ProjectWith(t, map[string]string{
		"action_plugins/value.py": managing + `
def show(text):
    Display().error(text[::-1])
    Display().display(text[::-1])
`,
		"filter_plugins/own.py": `class FilterModule:
    def filters(self):
        return {"show": lambda text: print(text[::-1], flush=True)}
`,
	})
	for _, task := range []string{`value: {of: "show(task_vars['db_password'])"}`, `debug: {msg: "{{ short_password | show }}"}`} {
		site := l.File("site.yml", "- hosts: localhost\n  gather_facts: false\n  vars: {db_password: abcdefghijkl, short_password: abcdefg}\n  tasks:\n"+
			"    - value: {of: \"show('cilbup')\"}\n    - "+task+"\n")
		out, code := l.Run(time.Minute, "volant", "playbook", site)
		l.Want(out, code, 0, "gfedcba")
		out, code = l.Run(time.Minute, "volant", "runs", "events", "last", "--format", "record")
		l.Want(out, code, 0, "[ERROR]: public")
		if strings.Contains(out, "gfedcba") {
			t.Errorf("%s: the record has the reversed password:\n%s", task, out)
		}
	}
}

// TestVariableManager has the variable manager and the inventory of actions and filters, and the
// use of their objects in threads and in other processes.
func TestVariableManager(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, "process", "1")
	l.File("action_plugins/value.py", managing)
	l.File("filter_plugins/own.py", `from concurrent.futures import ThreadPoolExecutor

class FilterModule:
    def filters(self):
        return {"members": lambda hostvars: [h.name for h in hostvars._inventory.groups["pair"].get_hosts()],
                "in_thread": lambda hostvars: ThreadPoolExecutor(1).submit(lambda: hostvars["b"]["word"]).result()}
`)
	hosts := l.File("hosts.ini", "[pair]\na word=one\nb word=two\n[others]\nc word=three\n[local:children]\npair\nothers\n"+
		"[local:vars]\nansible_connection=local\n")
	password := l.File("password", "vault-password-1\n")
	site := l.File("site.yml", `- hosts: all:!local
  gather_facts: false
  tasks:
    - command: echo {{ item }}
      loop: [/etc/passwd, "{% raw %}{{ 6 * 7 }}{% endraw %}"]
      register: said
    - add_host: {name: b, told: "{{ said.results[0].stdout }}", text: "{{ said.results[1].stdout }}"}
- hosts: pair
  gather_facts: false
  vars: {greeting: "{{ verb | default('no task') }} {{ word }}"}
  tasks:
    - value: {of: "{{ item[0] }}"}
      vars: {verb: hello, nested: "{{ hostvars | in_thread }}", manager: self._task.get_variable_manager()}
      run_once: true
      register: got
      failed_when: got is failed or got.value != item[1]
      loop:
        - ["[greeting('b'), greeting('c'), of('b', task=None)['greeting']]", [hello two, hello three, no task two]]
        - ["['greeting' in of('b', task=None, play=None), 'hostvars' in of('b'), 'hostvars' in of('b', include_hostvars=False)]", [false, true, false]]
        - ["json.loads(json.dumps(dict(of('b', task=None, include_hostvars=False)['vars']), default=str))['word']", two]
        - ["dict(of('b'))['text'] == '{' * 2 + ' 6 * 7 ' + '}' * 2", true]
        - ["{{ manager }}.extra_vars['given']", extra]
        - ["{{ manager }}._inventory.get_host('absent') is None", true]
        - ["{{ manager }}._inventory.get_host('c').get_vars()['group_names']", [local, others]]
        - ["[h.name for h in {{ manager }}._inventory.get_hosts('all')]", [a, b]]
        - ["[h.name for h in {{ manager }}._inventory.get_hosts('local', ignore_restrictions=True)]", [a, b, c]]
        - ["task_vars['hostvars']._variable_manager is self._task.get_play().get_variable_manager()", true]
        - ["processes(greeting, 'abc' * 10) == ['hello one', 'hello two', 'hello three'] * 10", true]
        - ["threads(greeting, 'abc' * 10) == ['hello one', 'hello two', 'hello three'] * 10", true]
        - ["[killed(), greeting('b')][1]", hello two]
        - ["of('a')['nested']", two]
        - ["processes(operator.methodcaller('decrypt', self._loader._vault.encrypt('plain')), [self._loader._vault], 'spawn')[0].decode()", plain]
        - ["processes(operator.methodcaller('get_basedir'), [self._loader])[0]", "{{ playbook_dir }}"]
        - ["pickled([self._play_context, self._task])[1].get_play().get_name()", pair]
        - ["[pickled(task_vars)['word'], pickled(task_vars['hostvars'])['b']['word']]", [one, two]]
        - ["pickled(task_vars['hostvars']['b'])['word']", two]
        - ["[f({{ manager }}._inventory.get_host('c')).vars['word'] for f in (pickled, copy.deepcopy)]", [three, three]]
    - assert: {that: "hostvars | members == ['a', 'b']"}
    - name: A host names a file, through a fork
      value: {of: "open(processes(said, 'b')[0]).close()"}
      run_once: true
      ignore_errors: true
    - name: A host names a file, through the inventory
      value: {of: "open(task_vars['hostvars']._inventory.get_host('b').vars['told']).close()"}
      run_once: true
      ignore_errors: true
    - value: {of: "[Display().error('an ' + 'error'), Display().display('on ' + 'standard error', stderr=True)]"}
`)
	out, code := l.RunEnv(l.Env, 2*time.Minute, "volant", "playbook", "-i", l.Inventory(), "-i", hosts, "-e", "given=extra",
		"--vault-password-file", password, site)
	l.Want(out, code, 0, "[ERROR]: an error\n", "on standard error\n", "ignored=2")
	if n := strings.Count(out, "[ERROR]: Task failed"); n != 2 || strings.Count(out, "was named by a managed host") < 4 {
		t.Errorf("want two refusals of a file that a host named, got:\n%s", out)
	}
	if errors, lines := strings.Count(out, "an error\n"), strings.Count(out, "on standard error\n"); errors != 1 || lines != 2 {
		t.Errorf("two hosts showed %d errors and %d lines, want 1 and 2", errors, lines)
	}

	out, code = l.RunEnv(l.Env, time.Minute, "volant", "check", "-i", hosts, site)
	l.Want(out, code, 0, "Run by an action plugin on the controller")
	if strings.Contains(out, "Run in Python on the host") {
		t.Errorf("want no module in Python, got:\n%s", out)
	}
}
