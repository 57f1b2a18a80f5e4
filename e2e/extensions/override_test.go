package extensions

import (
	"strings"
	"testing"

	"volant/e2e/harness"
)

// The expected values are those of ansible-core 2.19.12.
func TestProjectPluginsReplaceBuiltInOnes(t *testing.T) {
	l := harness.NewLab(t, "process", "1")
	l.File("filter_plugins/own.py", `
class FilterModule:
    def filters(self):
        unused = "lower", "to_yaml"
        return dict({'upper': lambda v: 'own', 'new': lambda v: 'own'}, split=lambda v: 'own')
`)
	l.File("test_plugins/own.py", "class TestModule:\n    def tests(self):\n        return {'even': lambda v: True}\n")
	l.File("lookup_plugins/env.py", `
from ansible.plugins.lookup import LookupBase

class LookupModule(LookupBase):
    def run(self, terms, variables=None, **options):
        return ['own']
`)
	out, code := l.Playbook(`
- hosts: all
  gather_facts: false
  tasks:
    - assert:
        that:
          - "'a' | upper == 'own'"
          - "'a' | split == 'own'"
          - "['a'] | map('upper') | list == ['own']"
          - "'a' | ansible.legacy.upper == 'own'"
          - "'a' | ansible.legacy.new == 'own'"
          - "'a' | ansible.builtin.split == ['a']"
          - "'A' | lower == 'a'"
          - "[1] | to_yaml | trim == '[1]'"
          - 1 is even
          - lookup('env', 'NOT_SET') == 'own'
          - lookup('ansible.builtin.env', 'NOT_SET') == ''
`)
	l.Want(out, code, 0, "ok=1")
}

// The expected values are those of ansible-core 2.19.
func TestPluginsOfAnIncludedRoleApplyFromTheInclude(t *testing.T) {
	l := harness.NewLab(t, "process", "1")
	l.File("roles/r/filter_plugins/own.py", "class FilterModule:\n    def filters(self):\n        return dict(upper=lambda v: 'own', new=lambda v: 'own')\n")
	l.File("roles/r/test_plugins/own.py", "class TestModule:\n    def tests(self):\n        return {'even': lambda v: True}\n")
	l.File("roles/r/lookup_plugins/env.py", `
from ansible.plugins.lookup import LookupBase

class LookupModule(LookupBase):
    def run(self, terms, variables=None, **options):
        return ['own']
`)
	l.File("roles/r/library/ping.sh", "#!/bin/sh\n# WANT_JSON\necho '{\"ping\": \"own\"}'\n")
	l.File("roles/r/tasks/main.yml", "- assert: {that: \"1 | new == 'own'\"}\n")
	template := l.File("upper.j2", "{{ 'a' | upper }}")
	out, code := l.Playbook(`
- hosts: all
  gather_facts: false
  vars:
    seen: "{{ 'a' | upper }} {{ 1 is even }} {{ lookup('env', 'NOT_SET') }} {{ lookup('template', '` + template + `') }}"
  tasks:
    - {ping: {}, register: pinged}
    - assert: {that: ["seen == 'A False  A'", "pinged.ping == 'pong'"]}
    - include_role: {name: r}
    - {ping: {}, register: pinged}
    - assert: {that: ["seen == 'own True own own'", "pinged.ping == 'own'"]}
`)
	l.Want(out, code, 0, "ok=6")
	if strings.Contains(out, "No filter plugin") {
		t.Errorf("expected no warning about the role's filter in:\n%s", out)
	}
}

func TestVarsPluginIsAskedEachQuestionOnce(t *testing.T) {
	l := harness.NewLab(t, "process", "1")
	calls := l.File("calls", "")
	l.File("vars_plugins/counted.py", `
from ansible.plugins.vars import BaseVarsPlugin

class VarsModule(BaseVarsPlugin):
    def get_vars(self, loader, path, entities):
        with open('`+calls+`', 'a') as calls:
            print(path, entities, file=calls)
        return {'counted': True}
`)
	out, code := l.Playbook(`
- hosts: all
  gather_facts: false
  vars:
    calls: "{{ lookup('file', '` + calls + `').splitlines() }}"
  tasks:
    - assert: {that: [counted, calls == calls | unique]}
`)
	l.Want(out, code, 0, "ok=1")
}
