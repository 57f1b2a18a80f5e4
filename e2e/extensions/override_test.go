package extensions

import (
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
