package jobruns_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"

	"volant/internal/testwait"
)

// manyJobs is how many runs go on while the server is killed.
const manyJobs = 20

// process is `volant serve` as a process of its own.
type process struct {
	cmd     *exec.Cmd
	address string
	shown   func() string // its output so far
}

func startProcess(t *testing.T, program, dir string) *process {
	t.Helper()
	p := &process{cmd: exec.Command(program, "serve", "--dir", dir, "--listen", "127.0.0.1:0")}
	p.cmd.Env = append(os.Environ(), "HOME="+dir, "XDG_CACHE_HOME=")
	p.shown = startShowing(t, p.cmd, "The pages are at ")
	t.Cleanup(func() {
		if p.cmd.ProcessState == nil {
			_ = p.cmd.Process.Signal(syscall.SIGTERM) // a server that ended already
			_ = p.cmd.Wait()
		}
		if t.Failed() {
			t.Log(p.shown())
		}
	})
	p.address = regexp.MustCompile(`The pages are at (http://[^/]+)`).FindStringSubmatch(p.shown())[1]
	return p
}

// firstLink waits for the link of the first administrator.
func (p *process) firstLink(t *testing.T) (link string) {
	t.Helper()
	testwait.Until(t, "the server to print a link", func() bool {
		link = regexp.MustCompile(`/first/\S+`).FindString(p.shown())
		return link != ""
	})
	return link
}

// nextRelease is what the build calls itself that takes the place of the first.
const nextRelease = "99.1.2"

// builds makes a copy of the program, and another build of it.
func builds(t *testing.T) (program, next string) {
	t.Helper()
	dir := t.TempDir()
	program, next = filepath.Join(dir, "volant"), filepath.Join(dir, "volant.new")
	b, err := os.ReadFile(filepath.Join(os.Getenv("VOLANT_BIN"), "volant"))
	if err == nil {
		err = os.WriteFile(program, b, 0o700) //nolint:gosec // it is run
	}
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("go", "build", "-ldflags", "-X main.version="+nextRelease, "-o", next, "volant/cmd/volant")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("another build: %v\n%s", err, out)
	}
	return program, next
}

// TestKilled kills, restarts and upgrades the server under many runs: none ends, none begins
// twice, and every record is whole.
func TestKilled(t *testing.T) {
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
	program, next := builds(t)
	server := startProcess(t, program, dir)
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	client := &http.Client{Jar: jar}
	post := func(path string, v url.Values) {
		t.Helper()
		r, err := client.PostForm(server.address+path, v)
		if err != nil || r.StatusCode != http.StatusOK {
			t.Fatalf("%s: %v, %v", path, r, err)
		}
		_ = r.Body.Close() // not read
	}
	post(server.firstLink(t), url.Values{"name": {"ana"}, "password": {password}, "again": {password}})
	for i := range manyJobs {
		post(fmt.Sprintf("/jobs/infra/job%d", i), url.Values{"what": {"run"}})
	}
	states := func() map[string]int {
		t.Helper()
		r, err := client.Get(server.address + "/api/v1/runs")
		if err != nil {
			t.Fatal(err)
		}
		var runs []struct{ State string }
		err = json.NewDecoder(r.Body).Decode(&runs)
		if err = errors.Join(err, r.Body.Close()); err != nil {
			t.Fatal(err)
		}
		out := map[string]int{}
		for _, run := range runs {
			out[run.State]++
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
		if err := server.cmd.Process.Signal(signal); err != nil {
			t.Fatal(err)
		}
		_ = server.cmd.Wait() // its code does not matter
		server = startProcess(t, program, dir)
	}
	r, err := client.Get(server.address + "/openapi.json")
	if err != nil {
		t.Fatal(err)
	}
	var api struct{ Info struct{ Version string } }
	err = json.NewDecoder(r.Body).Decode(&api)
	if err = errors.Join(err, r.Body.Close()); err != nil || api.Info.Version != nextRelease {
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
