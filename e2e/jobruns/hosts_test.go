package jobruns_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"volant/internal/testkit/testwait"
)

// fleetFiles give the project several local hosts. A run fails on those named in the file broken.
var fleetFiles = map[string]string{
	"hosts": "[web]\nweb1\nweb2\nweb3\n[db]\ndb1\n[all:vars]\nansible_connection=local\n",
	"fleet.yml": "- hosts: all\n  gather_facts: false\n  tasks:\n" +
		"    - {name: Work, command: \"grep -q {{ inventory_hostname }} broken\", args: {chdir: '{{ playbook_dir }}'}, register: r, failed_when: r.rc == 0}\n",
	"linger.yml": "- hosts: web\n  gather_facts: false\n  tasks:\n    - {name: Linger, shell: 'touch {{ playbook_dir }}/{{ inventory_hostname }}.started; exec sleep 600'}\n",
	"broken":     "web2\n",
	"volant.yml": `
defaults: {inventory: hosts}
adhoc: {groups: [leads], limit: web}
jobs:
  fleet: {playbook: fleet.yml, limit: "all,!db"}
  linger: {playbook: linger.yml}
`,
}

// write changes files of the project.
func (f *fixture) write(files map[string]string) {
	f.t.Helper()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(f.project, name), []byte(text), 0o600); err != nil {
			f.t.Fatal(err)
		}
	}
}

// remoteCommand returns a function that builds client commands for the server, with ana's token.
func (f *fixture) remoteCommand() func(args ...string) *exec.Cmd {
	f.t.Helper()
	return f.laptopOf("ana")
}

// laptopOf is laptop for any user.
func (f *fixture) laptopOf(who string) func(args ...string) *exec.Cmd {
	f.t.Helper()
	_, body := f.post(who, "/account/tokens", url.Values{"name": {"laptop"}, "scope": {"admin"}, "days": {"1"}})
	token := regexp.MustCompile(`volant_[A-Z2-7]{33}`).FindString(body)
	home := f.t.TempDir()
	if err := os.WriteFile(filepath.Join(home, "token"), []byte(token), 0o600); err != nil || token == "" {
		f.t.Fatalf("no token: %v\n%s", err, body)
	}
	return func(args ...string) *exec.Cmd {
		cmd := exec.Command(filepath.Join(os.Getenv("VOLANT_BIN"), "volant"), append(args[:1:1], append([]string{"--on", f.address}, args[1:]...)...)...)
		cmd.Dir = home
		cmd.Env = append(os.Environ(), "HOME="+home, "VOLANT_REPORT_TOKEN_FILE="+filepath.Join(home, "token"))
		return cmd
	}
}

func TestHostIsUnknownAfterAnAdHocChange(t *testing.T) {
	f := newFixture(t)
	f.write(fleetFiles)
	f.write(map[string]string{"broken": ""})
	at, _ := f.post("ana", "/jobs/infra/fleet", url.Values{"what": {"run"}})
	f.until(at, "Changed")

	remoteCommand := f.remoteCommand()
	for _, args := range [][]string{{"adhoc", "infra/web1", "-m", "ping"}, {"adhoc", "infra/web2", "-a", "touch " + filepath.Join(t.TempDir(), "file")}} {
		if out, err := remoteCommand(args...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", args, err, out)
		}
	}
	f.says("/hosts/web2", "An ad hoc command may have changed the host")
	if _, body := f.get("ana", "/api/v2/hosts/web1"); !strings.Contains(body, `"status":"in_sync"`) {
		t.Errorf("expected a ping to leave web1 in sync, got %s", body)
	}
}

// TestAdHocStaysInProject runs ad hoc commands on the server: only on the project's hosts, and with literal arguments.
func TestAdHocStaysInProject(t *testing.T) {
	f := newFixture(t)
	f.write(fleetFiles)
	remoteCommand := f.remoteCommand()
	run := func(args ...string) (string, int) {
		cmd := remoteCommand(append([]string{"adhoc"}, args...)...)
		out, _ := cmd.CombinedOutput() // the caller checks the exit code
		return string(out), cmd.ProcessState.ExitCode()
	}
	for _, c := range []struct {
		args string
		code int
		want []string
	}{
		{"infra/web1,web2 -a echo§{{§1§+§1§}}§is§no§template", 0, []string{"web1 | CHANGED | rc=0 >>\n{{ 1 + 1 }} is no template\n", "web2 | CHANGED"}},
		{"infra/web -m shell -a false -o", 2, []string{"web3 | FAILED! => {"}},
		{"infra/web1 -m ping", 0, []string{`"ping": "pong"`}},
		{"infra/db1 -m ping", 1, []string{"leaves us with no hosts"}}, // not in the limit
		{"infra/localhost -a id", 1, []string{"leaves us with no hosts"}},
		{"infra/web1 -m debug -a var=x", 1, []string{"The module debug is not allowed by default"}},
		{"infra/web1 -m copy -a src=/etc/passwd§dest=/tmp/x", 1, []string{"The module copy is not allowed by default"}},
		{"infra/{{web1}} -m ping", 1, []string{"cannot contain a template"}},
		{"web1 -m ping", 2, []string{"such as infra/web"}},
		{"infra/web1 -m ping -e x=1", 2, []string{"--extra-vars cannot be used with --on"}},
	} {
		words := strings.Fields(c.args)
		for i := range words {
			words[i] = strings.ReplaceAll(words[i], "§", " ")
		}
		out, code := run(words...)
		for _, want := range c.want {
			if !strings.Contains(out, want) {
				t.Errorf("%s says\n%s\nwithout %q", c.args, out, want)
			}
		}
		if code != c.code {
			t.Errorf("%s ends with %d, not %d:\n%s", c.args, code, c.code, out)
		}
	}
	const secret = "wardrobe-4711"
	if out, code := run("infra/web1", "-m", "shell", "-a", "echo password="+secret+" | wc -c | grep -x 23", "--reason", "a test"); code != 0 || !strings.Contains(out, "\n23\n") {
		t.Errorf("with a secret: %d\n%s", code, out)
	}
	if out, code := run("infra/web1", "-m", "shell", "-a", "echo password="+secret+" | rev"); code != 0 || !strings.Contains(out, "The output is hidden") {
		t.Errorf("with a transformed secret: %d\n%s", code, out)
	}
	if out, code := run("infra/web1", "-a", "echo --password "+secret+" token=ab12"); code != 0 || !strings.Contains(out, "--password ******** token=********") {
		t.Errorf("want the secrets masked in the output, got %d\n%s", code, out)
	}
	_, log := f.get("ana", "/access/log")
	if !strings.Contains(log, "web1 -m shell -a") || !strings.Contains(log, "a test") || strings.Contains(log, secret) {
		t.Errorf("the log says:\n%s", log)
	}
}

// TestRerunStaysInLimit repeats a run on its failed hosts, and on selected ones. It shows a preview first, and
// stays within the job's limit.
func TestRerunStaysInLimit(t *testing.T) {
	f := newFixture(t)
	f.write(fleetFiles)
	at, _ := f.post("ana", "/jobs/infra/fleet", url.Values{"what": {"run"}})
	first := f.until(at, "1 of 3 hosts failed")
	if _, body := f.get("ana", "/runs/"+first+"/again"); !strings.Contains(body, "1 failed host") || strings.Count(body, `type="checkbox"`) != 3 || strings.Count(body, " checked>") != 1 {
		t.Errorf("the choice of hosts:\n%s", body)
	}
	f.write(map[string]string{"broken": ""})
	if _, body := f.get("ana", "/runs/"+first+"/again/failed"); !strings.Contains(body, "<p>web2</p>") || !strings.Contains(body, "Choose Preview to find out") {
		t.Errorf("the preview:\n%s", body)
	}
	at, _ = f.post("ana", "/jobs/infra/fleet", url.Values{"what": {"check"}, "again": {first}, "on": {"failed"}})
	check := f.until(at, "check mode")
	f.says("/runs/"+check+"/again/all", "the check of")
	at, _ = f.post("ana", "/jobs/infra/fleet", url.Values{"what": {"run"}, "again": {first}, "on": {"failed"}})
	f.until(at, "1 host")

	// Marked hosts: the address of the preview names them.
	resp := f.people["ana"].PostForm(f.address+"/runs/"+first+"/again", url.Values{"on": {"0", "2"}})
	where := resp.URL.Query()
	if body := resp.Body; !strings.Contains(body, "<p>web1, web3</p>") {
		t.Errorf("marked hosts:\n%s", body)
	}
	at, _ = f.post("ana", "/jobs/infra/fleet", url.Values{"what": {"run"}, "again": {first}, "on": where["on"]})
	run := f.until(at, "2 hosts")
	if _, text := f.get("ana", "/runs/"+run+"/text"); !strings.Contains(text, "web1") || !strings.Contains(text, "web3") || strings.Contains(text, "web2") {
		t.Errorf("on marked hosts it says:\n%s", text)
	}

	// The job's limit applies to every requester.
	if at, body := f.api("ana", "/api/v2/jobs/infra/fleet/launch", map[string]any{"hosts": []string{"db1", "web3"}}); at == "" {
		t.Errorf("the API says:\n%s", body)
	} else if run := f.until(at, "1 host"); run == "" {
		t.Error("it did not run")
	}
	if at, body := f.api("ana", "/api/v2/runs/"+first+"/rerun", map[string]any{"on": "failed_or_unreachable", "check": true}); at == "" {
		t.Errorf("the API says:\n%s", body)
	} else {
		f.until(at, "1 host")
	}
}

// api asks for a run and returns the path of the request.
func (f *fixture) api(who, path string, body any) (at, text string) {
	f.t.Helper()
	b, err := json.Marshal(body)
	if err != nil {
		f.t.Fatal(err)
	}
	text = f.people[who].Send(http.MethodPost, f.address+path, http.Header{"Content-Type": {"application/json"}}, string(b)).Body
	var asked struct{ ID int64 }
	if json.Unmarshal([]byte(text), &asked) != nil || asked.ID == 0 {
		return "", text
	}
	return fmt.Sprintf("/requests/%d", asked.ID), text
}

// TestCancelListsStoppedHosts: after a run was cancelled, the terminal and the page say which hosts have
// stopped.
func TestCancelListsStoppedHosts(t *testing.T) {
	f := newFixture(t)
	f.write(fleetFiles)
	cmd := f.remoteCommand()("playbook", "infra/linger")
	shown := startShowing(t, cmd, "TASK [Linger]")
	testwait.Until(t, "the task to start on three hosts", func() bool {
		started, _ := filepath.Glob(filepath.Join(f.project, "*.started"))
		return len(started) == 3
	})
	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	_ = cmd.Wait() // the caller checks the exit code
	text := shown()
	if code := cmd.ProcessState.ExitCode(); code != 99 || !strings.Contains(text, "Interrupted. 3 hosts are still running: web1, web2, web3\n") || !strings.Contains(text, "All hosts have stopped.\n") {
		t.Errorf("after Ctrl-C: exit %d\n%s", code, text)
	}
	f.until("/requests/1", "All hosts have stopped.")
}

// TestRerunSelectsAmong10000 repeats a run on every second of ten thousand hosts. The address of the
// preview names them.
func TestRerunSelectsAmong10000(t *testing.T) {
	f := newFixture(t)
	hosts := "[web]\n"
	for i := range 10_001 {
		hosts += fmt.Sprintf("web%d.example.com ansible_connection=local\n", i)
	}
	f.write(map[string]string{
		"hosts": hosts, "site.yml": "- hosts: all\n  gather_facts: false\n  tasks:\n    - {name: Say, debug: {msg: x}, changed_when: true}\n",
		"volant.yml": "jobs:\n  site: {playbook: site.yml, inventory: hosts, limit: 'web,!web0.example.com'}\n",
	})
	at, _ := f.post("ana", "/jobs/infra/site", url.Values{"what": {"run"}})
	run := f.until(at, "10,000 hosts changed")
	if _, body := f.get("ana", "/runs/"+run+"/again"); strings.Count(body, `type="checkbox"`) != 10_000 {
		t.Error("not every host can be marked")
	}
	marked := url.Values{}
	for i := 0; i < 10_000; i += 2 {
		marked.Add("on", fmt.Sprint(i))
	}
	resp := f.people["ana"].PostForm(f.address+"/runs/"+run+"/again", marked)
	where := resp.URL
	if body := resp.Body; !strings.Contains(body, "Run on 5,000 hosts") || len(where.String()) > 2000 {
		t.Errorf("the preview is at %s:\n%.3000s", where, body)
	}
	at, _ = f.post("ana", "/jobs/infra/site", url.Values{"what": {"run"}, "again": {run}, "on": where.Query()["on"]})
	f.until(at, "5,000 hosts changed")
}
