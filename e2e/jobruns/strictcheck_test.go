package jobruns_test

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/server/settings"
)

// TestStrictCheck: the page of a guarded job lists what its check runs would change, and
// strict_check keeps them from it.
func TestStrictCheck(t *testing.T) {
	f := newFixture(t)
	outside := t.TempDir()
	const play = "- hosts: all\n  gather_facts: false\n  tasks:\n"
	task := "    - {name: Leave <a> mark, command: touch " + outside + "/mark, check_mode: false}\n"
	const job = "jobs:\n  site: {playbook: site.yml, inventory: hosts, approve: leads, schedules: {cron: 0 3 1-7 * 5, zone: UTC, check: true}"
	// Loading the playbook appends a line to the file "loads".
	counted := `- import_playbook: "{{ lookup('pipe', 'echo >>` + outside + `/loads; echo play.yml') }}"`
	f.write(map[string]string{"site.yml": counted, "play.yml": play + task, "volant.yml": job + "}\n"})
	loads := func() int {
		text, err := os.ReadFile(filepath.Join(outside, "loads"))
		if err != nil {
			t.Fatal(err)
		}
		return len(text)
	}
	f.says("/jobs/infra/site", "Check runs can change hosts", "Leave &lt;a&gt; mark (command)", "play.yml:4:7", "days: any")
	before := loads()
	f.get("ana", "/jobs/infra/site")
	if loads() != before {
		t.Error("a second view must not load the playbook")
	}
	f.write(map[string]string{"play.yml": play + "    - include_tasks: '{{ file }}'\n"})
	f.says("/jobs/infra/site", "Check runs might change hosts", "dynamic include")

	f.write(map[string]string{"play.yml": play + task, "volant.yml": job + ", strict_check: true}\n"})
	f.says("/jobs/infra/site", "Tasks that check runs do not evaluate", "play.yml:4:7")
	at, _ := f.post("ana", "/jobs/infra/site", url.Values{"what": {"check"}})
	run := f.until(at, "<h2>Not evaluated</h2>")
	f.says("/api/v2/runs/"+run, `"exit_code":0`)
	f.says("/api/v2/runs/"+run+"/results", `"outcome":"not_evaluated"`)
	if _, text := f.get("ana", "/runs/"+run+"/text"); !strings.Contains(text, "Not evaluated") {
		t.Errorf("want the skipped task reported in:\n%s", text)
	}
	if _, err := os.Stat(filepath.Join(outside, "mark")); err == nil {
		t.Error("the check run must not run the task")
	}
}

// TestScanAsProjectUser: loading a playbook evaluates templates, so it must not happen as the server's user.
func TestScanAsProjectUser(t *testing.T) {
	if !inPrivateEtc(t) {
		return
	}
	f := bareFixture(t)
	shareProgram(t)
	user := fmt.Sprintf("volant-c%d", os.Getpid())
	project := filepath.Dir(addUser(t, user))
	for name, text := range map[string]string{
		"volant.yml":  "jobs: {site: {playbook: site.yml, check: true}}\n",
		"site.yml":    `- import_playbook: "{{ lookup('pipe', 'id -un') }}.yml"`,
		user + ".yml": "- hosts: all\n  tasks: [{name: Found, command: 'true', check_mode: false}]\n",
	} {
		path := filepath.Join(project, name)
		write(t, path, text)
		if err := os.Chmod(path, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	f.with = func(set *settings.Settings) { set.Projects["infra"] = settings.Project{Path: project, User: user} }
	f.start()
	t.Cleanup(func() { f.stop() })
	f.says("/jobs/infra/site", "Found (command)", user+".yml:2")
}
