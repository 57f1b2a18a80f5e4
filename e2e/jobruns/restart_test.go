package jobruns_test

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/testprogram"
	"volant/internal/testkit/testwait"
)

// manyJobs is how many runs are in progress when the server is killed.
const manyJobs = 20

// TestRunsSurviveServerKill kills, restarts and upgrades the server during many runs. No run is interrupted or
// starts twice, and every record is complete.
func TestRunsSurviveServerKill(t *testing.T) {
	if os.Getenv("VOLANT_BIN") == "" {
		t.Skip("VOLANT_BIN names no directory with volant")
	}
	dir, project := t.TempDir(), t.TempDir()
	text := "defaults: {playbook: site.yml, inventory: hosts, parallel: true}\njobs:\n"
	for i := range manyJobs {
		text += fmt.Sprintf("  job%d: {vars: {number: %d}}\n", i, i)
	}
	const site = "- hosts: localhost\n  gather_facts: false\n  tasks:\n    - {name: Begin, shell: 'echo begun >> marks{{ number }}'}\n" +
		"    - {name: Work, wait_for: {path: '{{ playbook_dir }}/upgraded', timeout: 600}}\n    - {name: End, shell: 'echo ended >> marks{{ number }}'}\n"
	for path, text := range map[string]string{
		filepath.Join(project, "volant.yml"): text, filepath.Join(project, "site.yml"): site, filepath.Join(project, "hosts"): "localhost ansible_connection=local\n",
		filepath.Join(dir, "server.yml"): fmt.Sprintf("projects: {infra: {path: %q}}\nruns_at_once: %d\n", project, manyJobs),
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	installed := t.TempDir()
	program, next := filepath.Join(installed, "volant"), filepath.Join(installed, "volant.new")
	harness.Must(t, nil, "cp", testprogram.Path(t, "volant"), program)
	nextRelease := testprogram.CopyAsLater(t, program, next)
	start := func() *harness.Server {
		cmd := exec.Command(program, "serve", "--dir", dir, "--listen", "127.0.0.1:0")
		cmd.Env = harness.ServerEnviron(dir)
		return harness.StartServer(t, cmd)
	}
	server := start()
	client := harness.ServerLogin(t, &http.Client{}, server.URL+server.FirstLink(), "ana")
	for i := range manyJobs {
		if r := client.PostForm(fmt.Sprintf("%s/jobs/infra/job%d", server.URL, i), url.Values{"what": {"run"}}); r.Status != http.StatusOK {
			t.Fatalf("job%d: expected status 200, got %d", i, r.Status)
		}
	}
	states := func() map[string]int {
		t.Helper()
		var runs struct{ Items []struct{ Status string } }
		if err := client.Call(server.URL+"/api/v2/runs?limit=500", "", &runs); err != nil {
			t.Fatal(err)
		}
		out := map[string]int{}
		for _, run := range runs.Items {
			out[run.Status]++
		}
		return out
	}
	wait := func(state string) {
		t.Helper()
		var got map[string]int
		if !testwait.Poll(testwait.Timeout, func() bool {
			got = states()
			return got[state] == manyJobs
		}) {
			t.Fatalf("expected all runs to be %s: %v", state, got)
		}
	}
	wait("running")
	for i, signal := range []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM, syscall.SIGTERM} {
		if i == 2 { // as a package does
			if err := os.Rename(next, program); err != nil {
				t.Fatal(err)
			}
		}
		if server.Ended() {
			t.Fatal("expected the server to be running")
		}
		server.Stop(signal)
		server = start()
	}
	var api struct{ Info struct{ Version string } }
	if err := client.Call(server.URL+"/api/v2/openapi.json", "", &api); err != nil || api.Info.Version != nextRelease {
		t.Errorf("after the upgrade the server is of release %q: %v", api.Info.Version, err)
	}
	if got := states(); got["running"] != manyJobs {
		t.Errorf("after the upgrade the runs are: %v", got)
	}
	write(t, filepath.Join(project, "upgraded"), "")
	wait("changed")
	for i := range manyJobs {
		marks, err := os.ReadFile(filepath.Join(project, fmt.Sprintf("marks%d", i)))
		if err != nil || string(marks) != "begun\nended\n" {
			t.Errorf("job%d left %q, %v", i, marks, err)
		}
	}
}
