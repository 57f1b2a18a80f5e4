package extensions

import (
	"path/filepath"
	"testing"
	"time"

	"volant/e2e/harness"
)

// TestDefaultCollection checks that short names are searched in the collection of the playbook or of --playbook-dir.
func TestDefaultCollection(t *testing.T) {
	const dir = "collections/ansible_collections/acme/tools/"
	l := harness.ProjectWith(t, map[string]string{
		dir + "playbooks/site.yml":        "- {hosts: localhost, gather_facts: false, roles: [r]}\n",
		dir + "roles/r/tasks/main.yml":    "- {debug: , changed_when: true, notify: h}\n",
		dir + "roles/r/handlers/main.yml": "- {name: h, include_tasks: more.yml}\n",
		dir + "roles/r/tasks/more.yml":    "- debug: {msg: included by the handler of a finished role}\n",
		dir + "plugins/modules/hello.sh":  "#!/bin/sh\n# WANT_JSON\necho '{\"msg\": \"from the collection\"}'\n",
	})
	l.Env = append(l.Env, "ANSIBLE_COLLECTIONS_PATH="+filepath.Join(l.Home, "collections"))
	out, code := l.Run(time.Minute, "volant", "playbook", "acme.tools.site.yml")
	l.Want(out, code, 0, `"msg": "included by the handler of a finished role"`)
	out, code = l.Run(time.Minute, "volant", "adhoc", "localhost", "-m", "hello", "--playbook-dir", filepath.Join(l.Home, dir))
	l.Want(out, code, 0, "running with default collection acme.tools", "from the collection")
}

// TestActivatedEnvironment checks that modules and plugins are found in the activated virtual environment.
func TestActivatedEnvironment(t *testing.T) {
	const dir = "venv/lib/python3.11/site-packages/ansible_collections/acme/tools/plugins/"
	l := harness.ProjectWith(t, map[string]string{
		dir + "modules/hello.sh": "#!/bin/sh\n# WANT_JSON\necho '{\"msg\": \"from the module\"}'\n",
		dir + "filter/loud.py":   "class FilterModule:\n    def filters(self):\n        return {'loud': str.upper}\n",
		"site.yml": `
- hosts: localhost
  gather_facts: false
  tasks:
    - {acme.tools.hello: , register: r}
    - debug: {msg: "{{ r.msg | acme.tools.loud }}"}
`,
	})
	l.Env = append(l.Env, "VIRTUAL_ENV="+filepath.Join(l.Home, "venv"))
	out, code := l.Run(time.Minute, "volant", "playbook", "site.yml")
	l.Want(out, code, 0, "FROM THE MODULE")
	l.Env = append(l.Env, "ANSIBLE_COLLECTIONS_SCAN_SYS_PATH=false")
	out, code = l.Run(time.Minute, "volant", "playbook", "site.yml")
	l.Want(out, code, 4, "acme.tools.hello")
}
