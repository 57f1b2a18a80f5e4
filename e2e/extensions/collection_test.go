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
