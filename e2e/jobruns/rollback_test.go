package jobruns_test

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"volant/controller/server/setup/settings"
	"volant/e2e/harness"
	"volant/internal/testkit/gittest"
)

const rollbackPlaybook = `- hosts: all
  gather_facts: false
  tasks:
    - copy: {content: "{{ version }} {{ zone | default('none') }}", dest: "{{ root }}/{{ inventory_hostname }}", mode: "0644"}
    - {copy: {content: "{{ version }}", dest: "{{ root }}/schema", mode: "0644"}, run_once: true}
`

// TestRollbackAfterAForcePush rolls back to a commit that is on no branch, on a host that it lacks.
func TestRollbackAfterAForcePush(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	f, g, root := bareFixture(t), gittest.New(t), t.TempDir()
	lab, err := os.ReadFile(harness.NewLab(t, "process", "1").Inventory())
	if err != nil {
		t.Fatal(err)
	}
	hosts := string(lab) + "\n[web]\nh1 tier=gold\n"
	jobs := func(keys string) string {
		return fmt.Sprintf("jobs: {site: {playbook: play.yml, prompts: {color: {default: red}}, vars: {root: %q}, %s}}\n", root, keys)
	}
	commit := func(subject string, files map[string]string, options ...string) string {
		writeTree(t, g.Dir, files)
		g.Git("add", ".")
		g.Git(append([]string{"commit", "-q", "-m", subject}, options...)...)
		return g.Git("rev-parse", "HEAD")[:12]
	}
	good := commit("Version 1", map[string]string{
		"volant.yml": jobs(""), "play.yml": rollbackPlaybook, "ansible.cfg": "[defaults]\ninventory = inventory/hosts\n",
		"inventory/hosts": hosts, "inventory/group_vars/all.yml": "version: 1\n",
	})
	f.with = func(s *settings.Settings) { s.Projects = map[string]settings.Project{"infra": {Git: g.Dir}} }
	f.start()
	t.Cleanup(func() { f.stop() })
	f.says("/jobs", "/jobs/infra/site")
	sync := func(commit string) {
		f.post("ana", "/jobs/infra", url.Values{})
		f.says("/jobs", commit[:7])
	}
	remoteCommand := f.remoteCommand()
	volant := func(args string, code int, texts ...string) {
		t.Helper()
		cmd := remoteCommand(strings.Fields(args)...)
		out, _ := cmd.CombinedOutput() // its code is checked
		t.Logf("$ volant %s\n%s", args, out)
		if got := cmd.ProcessState.ExitCode(); got != code || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(string(out), text) }) {
			t.Fatalf("volant %s: expected exit code %d and %q, got %d", args, code, texts, got)
		}
	}
	commit("Break the jobs", map[string]string{"volant.yml": "jobs: ["})
	f.post("ana", "/jobs/infra", url.Values{})
	volant("playbook infra/site", 0, "Warning: ", "its last valid commit, "+good)
	_, refusal := f.api("ana", "/api/v2/jobs/infra/site/launch", map[string]bool{"refuse_warnings": true})
	expectTexts(t, "a launch that refuses warnings", refusal, `"status":412`, "its last valid commit, "+good)
	_, second := f.get("ana", "/api/v2/requests/2")
	expectTexts(t, "the refused request", second, `"status":404`)
	g.Git("reset", "-q", "--hard", good)

	bad := commit("Version 2", map[string]string{
		"inventory/group_vars/web.yml": "version: 2\n",
		"play.yml":                     rollbackPlaybook + "    - copy: {content: new, dest: '{{ root }}/extra', mode: '0644'}\n",
	}, "--amend")
	sync(bad)
	volant("playbook infra/site", 0)
	f.says("/jobs/infra/site", "Version 1", "/rollback?to=")
	sync(commit("Move h1", map[string]string{"inventory/host_vars/h1.yml": "ansible_host: '{{ address }}'\naddress: localhost\n"}))
	volant("rollback infra/site", 1, "for h1, it would have another ansible_host")
	g.Git("rm", "-q", "inventory/host_vars/h1.yml")
	sync(commit("Move tier", map[string]string{
		"inventory/hosts": strings.Replace(hosts, "tier=gold", "", 1), "inventory/group_vars/all.yml": "version: 1\ntier: gold\n",
	}))
	volant("rollback infra/site", 1, `The variable "tier" has been moved`)
	sync(commit("Add b", map[string]string{
		"volant.yml": jobs("plan: true"), "inventory/hosts": hosts + "b ansible_connection=local\n", "inventory/host_vars/b.yml": "zone: east\n",
		"inventory/group_vars/all.yml": "version: 1\n",
	}))

	volant("rollback infra/site", 1, "Rollback from "+bad+" to "+good, `"copy" (play.yml:5)`, "--run-once")
	page := f.says("/jobs/infra/site/rollback", "This is a rollback", "Version 2", "Version 1", filepath.Join(root, "extra"))
	to := regexp.MustCompile(`name="to" value="(\w+)"`).FindStringSubmatch(page)[1]
	volant("rollback infra/site --run-once --to "+to, 0, "May stay in place: file "+filepath.Join(root, "extra"), "PLAY RECAP")
	for name, want := range map[string]string{"h1": "1 none", "b": "1 east", "schema": "1", "extra": "new"} {
		if got, err := os.ReadFile(filepath.Join(root, name)); string(got) != want {
			t.Errorf("%s: expected %q, got %q, %v", name, want, got, err)
		}
	}

	if strings.Contains(f.says("/runs", "Version 1"), "uncommitted changes") {
		t.Error("expected the later inventory of a rollback not to count as an uncommitted change")
	}
	f.says("/hosts/h1", "In sync")
	f.says("/jobs/infra/site", "Rolled back by")
	volant("revisions infra/site", 0, good+"  Released", bad+"  Rejected", `Version 1 (color="red")`, `Version 2 (color="red")`)
	volant("search infra/si", 0, "\nJob ")
	f.says("/metrics", "volant_server_rejected_revision_hosts 0")
	f.says("/access/log", "rollback started")
}
