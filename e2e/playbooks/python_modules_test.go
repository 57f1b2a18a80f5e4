package playbooks

import (
	"slices"
	"testing"
	"time"

	"volant/e2e/harness"
)

func TestPythonModulesGetProfileTracebackAndDebugger(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, "process", "1")
	l.File("library/modern.py", `METADATA = "{schema_version: 1, serialization_profile: modern}"
from ansible.module_utils.basic import AnsibleModule
m = AnsibleModule({"when": {"type": "raw"}})
m.exit_json(year=m.params["when"].year, when=m.params["when"])
`)
	l.File("library/broken.py", "from ansible.module_utils.nowhere import x\n")
	site := l.File("site.yml", `- hosts: all
  gather_facts: false
  ignore_errors: true
  tasks:
    - {modern: {when: 2030-04-05T06:07:08}, register: dated}
    - {modern: {when: 1}, register: crashed}
    - {broken: {}, register: unpacked}
    - {ping: {}, register: debugged, vars: {_ansible_ansiballz_pydevd_config: {module: absent_debugger}}}
    - ignore_errors: false
      assert:
        that:
          - dated.year == 2030 and dated.when | type_debug == 'datetime' and dated.when.second == 8
          - "'Traceback' in crashed.exception and 'AttributeError' in crashed.exception"
          - "'Could not find imported module support code' in unpacked.msg"
          - "'absent_debugger' in debugged.msg"
`)
	env := append(slices.Clone(l.Env), "_ANSIBLE_MODULE_METADATA=1", "ANSIBLE_DISPLAY_TRACEBACK=error")
	out, code := l.RunEnv(env, 2*time.Minute, "volant", "playbook", "-i", l.Inventory(), site)
	l.Want(out, code, 0)
}
