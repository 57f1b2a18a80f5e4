package jobruns_test

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/server/setup/settings"
)

// Each task that must not run for real would create a file in OUT.
const escapingTasks = `- hosts: all
  gather_facts: false
  check_mode: false
  tasks:
    - {name: Leave <a> mark, command: touch OUT/plain}
    - {command: touch OUT/silenced, changed_when: false, register: silenced}
    - {shell: "{{ 'echo a >OUT/rendered' }}", changed_when: false, register: rendered}
    - {command: sh OUT/../write.sh unused, changed_when: false}
    - {command: sh OUT/../write.sh undeclared, register: undeclared}
    - {command: sh OUT/../write.sh creates, args: {creates: OUT/creates}}
    - {command: sh OUT/../write.sh background, async: 10}
    - {copy: {content: a, dest: OUT/copy}, changed_when: false, register: copied}
    - {tempfile: {path: OUT}, changed_when: false, register: temporary}
    - {tempfile: {state: directory}, register: scratch}
    - {copy: {content: a, dest: "{{ scratch.path }}/a"}, check_mode: true}
    - {template: {src: OUT/../read.sh, dest: "{{ scratch.path }}/b"}, check_mode: true}
    - {file: {path: "{{ scratch.path }}", state: absent}}
    - {file: {path: OUT/delegated, state: touch}, delegate_to: localhost}
    - {command: sh OUT/../read.sh, changed_when: false, register: declared}
    - {command: cat OUT/../read.sh, register: known}
    - {stat: {path: OUT}, register: directory}
    - debug: {msg: "read {{ declared.stdout | default('nothing') }}, {{ known.stdout | default('nothing') }}, {{ directory.stat.isdir }}"}
`

func TestChecksRunOnlyTheTasksThatRead(t *testing.T) {
	f, outside := newFixture(t), t.TempDir()
	out := filepath.Join(outside, "out")
	write(t, filepath.Join(outside, "write.sh"), "touch "+out+"/$1\n")
	write(t, filepath.Join(outside, "read.sh"), "echo 42\n")
	if err := os.Mkdir(out, 0o700); err != nil {
		t.Fatal(err)
	}
	f.write(map[string]string{"site.yml": strings.ReplaceAll(escapingTasks, "OUT", out), "volant.yml": `defaults: {playbook: site.yml, inventory: hosts}
jobs: {plain: {}, approved: {approve: leads}, strict: {strict_check: true}}
`})
	f.says("/api/v2/jobs/infra/plain/scan", "site.yml")
	for job, want := range map[string]string{"plain": "read 42, echo 42, True", "approved": "read 42, echo 42, True", "strict": "read nothing, nothing, True"} {
		at, _ := f.post("ana", "/jobs/infra/"+job, url.Values{"what": {"check"}})
		run := f.until(at, "<h2>Not evaluated</h2>")
		f.says("/api/v2/runs/"+run, `"exit_code":0`)
		f.says("/api/v2/runs/"+run+"/results", `"outcome":"not_evaluated"`)
		f.says("/runs/"+run+"/text", "Not evaluated", want)
		if job != "strict" { // the advice is for the command, and not for tempfile
			f.says("/runs/"+run+"/text", "`register`. (site.yml:5)", "may change the host. (site.yml:13)")
		}
		if created, err := os.ReadDir(out); len(created) > 0 || err != nil {
			t.Errorf("%s: a check must create nothing, got %v and %v", job, created, err)
		}
	}
}

func TestScanIsCachedUntilTheProjectChanges(t *testing.T) {
	f, log := newFixture(t), filepath.Join(t.TempDir(), "loads")
	const play, scan = "- hosts: all\n  tasks:\n", "/api/v2/jobs/infra/site/scan"
	f.write(map[string]string{
		"site.yml":   `- import_playbook: "{{ lookup('pipe', 'echo >>` + log + `; echo play.yml') }}"`,
		"play.yml":   play + "    - {name: Migrate, command: migrate, check_mode: false}\n",
		"volant.yml": "jobs:\n  site: {playbook: site.yml, inventory: hosts}\n",
	})
	loads := func() int {
		text, err := os.ReadFile(log)
		if err != nil {
			t.Fatal(err)
		}
		return len(text)
	}
	f.says(scan, "Migrate (command)")
	before := loads()
	f.get("ana", scan)
	if loads() != before {
		t.Error("a second request must not load the playbook")
	}
	f.write(map[string]string{"play.yml": play + "    - include_tasks: '{{ file }}'\n"})
	f.says(scan, "dynamic include")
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
		user + ".yml": "- hosts: all\n  tasks: [{name: Found, command: migrate, check_mode: false}]\n",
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
	f.says("/api/v2/jobs/infra/site/scan", "Found (command)", user+".yml")
}
