package jobruns_test

import (
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/galaxytest"
)

const lockedPlaybook = `- hosts: localhost
  gather_facts: false
  tasks:
    - stat: {path: "{{ ansible_playbook_python | dirname }}"}
      register: bin
    - debug: {msg: "{{ bin.stat.pw_name }} owns {{ bin.stat.path }}"}
`

// TestEnvironmentBelongsToTheProjectUser also sets the variables that could move a cache in the job's env.
func TestEnvironmentBelongsToTheProjectUser(t *testing.T) {
	harness.SystemTier(t)
	if !inPrivateEtc(t) {
		return
	}
	f := bareFixture(t)
	shareProgram(t)
	index := galaxytest.NewIndex(t)
	index.PublishInstalled(harness.Reference(t))
	t.Setenv("PIP_INDEX_URL", index.URL)
	t.Setenv("PATH", "/usr/bin:/bin:/usr/sbin") // the user cannot reach a Python in the home of root
	name := fmt.Sprint("volant-l", os.Getpid())
	home := addUser(t, name)
	project := filepath.Join(filepath.Dir(home), "project")
	writeTree(t, project, map[string]string{
		"volant.yml": "jobs: {site: {playbook: site.yml, env: {XDG_CACHE_HOME: /nowhere, VIRTUAL_ENV: /nowhere}}}\n",
		"site.yml":   lockedPlaybook, "ansible.cfg": "[volant]\nenvironments_dir = /nowhere\n",
	})
	cmd := exec.CommandContext(t.Context(), "sh", "-c", `VOLANT_ENVIRONMENTS_DIR=$HOME "$VOLANT_BIN/volant" lock && chmod -R a+rX .`)
	cmd.Dir, cmd.Env = project, harness.ServerEnviron(t.TempDir())
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("volant lock: %v\n%s", err, out)
	}
	writeTree(t, f.dir, map[string]string{"server.yml": fmt.Sprintf("listen: 127.0.0.1:0\nprojects: {infra: {path: %s, user: %s}}\n", project, name)})
	cmd = harness.ServerCommand(f.dir)
	cmd.Env = harness.ServerEnviron(f.home)
	server := harness.StartServer(t, cmd)
	f.address = server.URL
	f.join("ana", server.FirstLink())
	at, _ := f.post("ana", "/jobs/infra/site", url.Values{"what": {"run"}})
	f.says("/runs/"+f.until(at, "1 host ok")+"/text", name+" owns "+home+"/.local/state/volant/projects/infra/environments/")
}
