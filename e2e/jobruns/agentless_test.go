package jobruns_test

import (
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/secrets"
	"volant/internal/testkit/testneed"
)

// TestAgentlessJob checks that ansible-core's ssh logs in with a job's key, which is in no file.
func TestAgentlessJob(t *testing.T) {
	testneed.Programs(t, "ssh")
	f := bareFixture(t)
	f.database = "" // the test works with the files of the data directory
	key, _ := lab(t, f.project)
	write(t, filepath.Join(f.project, "volant.yml"), "jobs:\n  plain: {playbook: site.yml, inventory: lab.ini, ssh_key: login, vars: {volant_agent: none}}\n")
	write(t, filepath.Join(f.project, "ansible.cfg"), "[ssh_connection]\nssh_args = -o ControlMaster=no\nusetty = false\n")
	write(t, filepath.Join(f.project, "site.yml"), "- {hosts: all, gather_facts: false, tasks: [{raw: 'true'}]}\n")
	if err := secrets.NewSealed(f.dir, settings.Defaults()).Change(func(all map[string]secrets.Entry) error {
		all["login"] = secrets.Entry{Projects: []string{"infra"}, Text: []byte(key)}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	f.start()
	t.Cleanup(func() { f.stop() })
	f.says("/jobs", "/jobs/infra/plain")
	at, _ := f.post("ana", "/jobs/infra/plain", url.Values{"what": {"run"}})
	if text := f.recap(at); !strings.Contains(text, "changed=1") {
		t.Errorf("want one changed task:\n%s", text)
	}
}
