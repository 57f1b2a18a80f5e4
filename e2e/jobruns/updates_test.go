package jobruns_test

import (
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"volant/e2e/harness"
)

// TestAJobCollectsAndInstallsUpdates finds an update in a check, requests the job for it, and
// expects the host to be off the list once the package is installed.
func TestAJobCollectsAndInstallsUpdates(t *testing.T) {
	lab := harness.ParallelHost(t)
	lab.MustExec("h1", "rm -f /etc/apt/sources.list /etc/apt/sources.list.d/*")
	repository := lab.AptRepository("h1")
	repository.Publish(harness.Package{Name: "demo", Version: "1"}, harness.Package{Name: "demo", Version: "2"})
	lab.MustExec("h1", "apt-get -q update && apt-get -qy install demo=1")
	inventory, err := os.ReadFile(lab.Inventory())
	if err != nil {
		t.Fatal(err)
	}

	f := bareFixture(t)
	writeTree(t, f.project, map[string]string{
		"hosts":      string(inventory),
		"local":      "here ansible_connection=local\n",
		"volant.yml": "jobs: {patch: {playbook: patch.yml, inventory: [hosts, local], updates: true, plan: true, strict_check: true}, other: {playbook: other.yml, inventory: [hosts, local]}}\n",
		"other.yml":  "- {hosts: here, gather_facts: false}\n",
		"patch.yml":  "- {hosts: here, gather_facts: false, tasks: [debug: {}]}\n- {hosts: h1, gather_facts: false, become: true, tasks: [apt: {name: demo, state: latest}]}\n",
	})
	f.start()
	_, body := f.post("ana", "/account/tokens", url.Values{"name": {"laptop"}, "scope": {"admin"}, "days": {"1"}})
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, regexp.MustCompile(`volant_[A-Z2-7]{33}`).Find([]byte(body)), 0o600); err != nil {
		t.Fatal(err)
	}
	expect := func(args string, code int, patterns ...string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), filepath.Join(os.Getenv("VOLANT_BIN"), "volant"), strings.Fields("updates "+args+" --on "+f.address)...)
		cmd.Env = append(harness.ServerEnviron(f.home), "VOLANT_REPORT_TOKEN_FILE="+token)
		out, err := cmd.CombinedOutput()
		t.Logf("volant updates %s\n%s", args, out)
		for _, pattern := range patterns {
			if cmd.ProcessState.ExitCode() != code || !regexp.MustCompile(pattern).Match(out) {
				t.Fatalf("volant updates %s: got %v, want the exit code %d and a match for %s", args, err, code, pattern)
			}
		}
	}

	expect("list", 0, "No host has been asked")
	at, _ := f.post("ana", "/jobs/infra/patch", url.Values{"what": {"check"}})
	f.until(at, "")
	f.says("/updates", "2 hosts")
	expect("hosts", 0, `\nh1 +updates`, `\nhere +unknown .*no task of the run connected`)
	expect("list", 0, `\ndemo +2 +unknown +1 `, "Answers are unknown for . of 2 hosts")
	expect("hosts --package demo=2 --csv", 0, "\nh1,1,2,,,20")
	expect("show h1 --json", 0, `"installed": "1"`)
	expect("run infra/other --package demo", 1, "select none of these hosts: h1")
	f.says("/jobs/infra/other/updates?package=demo", "select none of these hosts: h1")
	expect("run infra/patch --package demo=3", 1, "Nothing was requested")
	expect("run infra/patch --status unknown", 2, "one of these statuses: security, updates")
	if got := lab.InstalledVersion("h1", "demo"); got != "1" {
		t.Fatalf("got version %q after the check, want 1", got)
	}

	expect("run infra/patch --package demo", 0, `Request 2 for 1 host is \w+`)
	f.until("/requests/2", "")
	f.says("/updates", "No pending updates are known")
	expect("hosts", 0, `\nh1 +\S+ +0 `, `\nhere +unknown`)
	if got := lab.InstalledVersion("h1", "demo"); got != "2" {
		t.Errorf("got version %q after the run, want 2", got)
	}

	repository.Publish(harness.Package{Name: "demo", Version: "3"})
	writeTree(t, f.project, map[string]string{
		"patch.yml": "- {hosts: h1, gather_facts: false, tasks: [ping: {}, {apt: {update_cache: true}, check_mode: false}]}\n",
	})
	at, _ = f.post("ana", "/jobs/infra/patch", url.Values{"what": {"check"}})
	f.until(at, "")
	f.says("/updates/hosts", "the check skipped the refresh")
}
