package jobruns_test

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/server/setup/settings"
	"volant/e2e/harness"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/testwait"
)

// TestRollbackWhileAHostIsDown has a rollback refused, and repeats it without the host.
func TestRollbackWhileAHostIsDown(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	f, g, root := bareFixture(t), gittest.New(t), t.TempDir()
	lab := harness.NewLab(t, "process", "2")
	hosts, err := os.ReadFile(lab.Inventory())
	if err != nil {
		t.Fatal(err)
	}
	// Behind a proxy, every connection to h2 passes through it.
	writeTree(t, root, map[string]string{"proxy": "test ! -e " + root + "/down || exit 1\nexec 3<>/dev/tcp/$1/$2\ncat <&3 &\ncat >&3\nkill $!\n"})
	writeTree(t, g.Dir, map[string]string{"host_vars/h2.yml": `ansible_ssh_extra_args: -o ProxyCommand="bash ` + root + `/proxy %h %p"` + "\n"})
	commit := func(version string) string {
		writeTree(t, g.Dir, map[string]string{
			"volant.yml": "jobs: {site: {playbook: play.yml, inventory: hosts, rollout: {waves: [100%]}}}\n", "hosts": string(hosts),
			"play.yml": fmt.Sprintf("- {hosts: all, gather_facts: false, tasks: [copy: {content: v%s, dest: '%s/{{ inventory_hostname }}', mode: '0644'}]}\n", version, root),
		})
		g.Git("add", ".")
		g.Git("commit", "-q", "-m", "Version "+version)
		return g.Git("rev-parse", "HEAD")[:7]
	}
	version := func(host string) string {
		text, _ := os.ReadFile(filepath.Join(root, host)) // a missing file has no version
		return string(text)
	}
	commit("1")
	f.with = func(s *settings.Settings) { s.Projects = map[string]settings.Project{"infra": {Git: g.Dir}} }
	f.start()
	t.Cleanup(func() { f.stop() })
	f.says("/jobs", "/jobs/infra/site")
	remoteCommand := f.remoteCommand()
	volant := func(args string, code int, texts ...string) {
		t.Helper()
		cmd := remoteCommand(strings.Fields(args)...)
		out, _ := cmd.CombinedOutput() // its code is checked
		t.Logf("$ volant %s\n%s", args, out)
		if got := cmd.ProcessState.ExitCode(); got != code {
			t.Fatalf("volant %s: expected exit code %d, got %d", args, code, got)
		}
		expectTexts(t, args, string(out), texts...)
	}
	volant("playbook infra/site", 0)
	bad := commit("2")
	f.post("ana", "/jobs/infra", url.Values{})
	f.says("/jobs", bad)
	volant("playbook infra/site", 0)

	writeTree(t, root, map[string]string{"down": ""})
	volant("rollback infra/site", 1, "h2", "Nothing was changed", "--skip-unreachable")
	f.says("/jobs/infra/site/rollback", "Leave out unreachable hosts")
	volant("rollback infra/site --skip-unreachable", 0, "did not reach h2", "when they return")
	f.says("/jobs/infra/site", "Not yet removed by the rollback")
	if version("h1") != "v1" || version("h2") != "v2" {
		t.Fatalf("expected only h1 to be rolled back, got %s and %s", version("h1"), version("h2"))
	}

	if err := os.Remove(filepath.Join(root, "down")); err != nil {
		t.Fatal(err)
	}
	testwait.Until(t, "h2 to get the earlier release", func() bool { return version("h2") == "v1" })
	f.says("/jobs/infra/site", "Rolled back by")
}
