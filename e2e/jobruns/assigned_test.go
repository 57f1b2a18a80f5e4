package jobruns_test

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/hostagent/home"
	"volant/internal/freeport"
	"volant/internal/testkit/testwait"
)

// TestAssignedHostIsIsolated has two projects name the same enrolled host in inventories of
// their own, while the host is reassigned and access changes.
func TestAssignedHostIsIsolated(t *testing.T) {
	harness.ReleaseTier(t)
	if !inPrivateEtc(t) {
		return
	}
	f := bareFixture(t)
	shareProgram(t)
	user := func(project string) string { return fmt.Sprint("volant-", project, os.Getpid()) }
	homes := map[string]string{"a": addUser(t, user("a")), "b": addUser(t, user("b"))}
	path := func(project string) string { return filepath.Join(filepath.Dir(homes[project]), "project") }
	writeProject := func(project string, files map[string]string) {
		writeTree(t, path(project), files)
		if out, err := exec.Command("chmod", "-R", "a+rX", path(project)).CombinedOutput(); err != nil {
			t.Fatalf("chmod: %v\n%s", err, out)
		}
	}
	marks := t.TempDir()
	for project := range homes {
		writeProject(project, map[string]string{
			"volant.yml": "defaults: {inventory: hosts, parallel: true}\njobs: {mark: {playbook: mark.yml}, slow: {playbook: slow.yml}}\n",
			"hosts":      "",
			"mark.yml":   "- {hosts: all, gather_facts: false, tasks: [{command: touch " + marks + "/" + project + "}]}\n",
			"slow.yml":   "- {hosts: all, gather_facts: false, tasks: [{shell: 'touch " + marks + "/slow; until rm " + marks + "/release; do sleep 0.1; done'}, {command: touch " + marks + "/late}]}\n",
		})
	}
	dir, port := t.TempDir(), freeport.Address(t).String()
	configure := func(a, b string) {
		writeTree(t, dir, map[string]string{"server.yml": fmt.Sprintf(
			"listen: 127.0.0.1:0\nrelay: {listen: '%s', address: '%[1]s'}\nprojects:\n  a: {path: %s, user: %s%s}\n  b: {path: %s, user: %s%s}\n",
			port, path("a"), user("a"), a, path("b"), user("b"), b)})
	}
	const access = ", access: {}"
	configure(access, access)
	cmd := harness.ServerCommand(dir)
	cmd.Dir, cmd.Env = dir, harness.ServerEnviron(dir)
	server := harness.StartServer(t, cmd)
	f.address = server.URL
	f.join("ana", server.FirstLink())

	agent := joinByLink(t, dir, "b")
	serving := agent.Serving()
	calls, err := agent.Calls()
	if err != nil || serving == nil {
		t.Fatal(err, serving)
	}
	key, _ := json.Marshal(serving.Agent) // bytes always encode
	for project, dir := range homes {
		writeProject(project, map[string]string{"hosts": fmt.Sprintf(
			"target ansible_connection=volant.relay volant_relay=%s/.local/state/volant/relay.sock volant_agent_key=%s\n", dir, key)})
	}
	assign := func(project string) {
		f.post("ana", "/access/callers/"+agent.Joined(calls[0].Relay).Name+"/project", url.Values{"project": {project}})
	}
	const refused = "is not assigned to this project"
	onlyReachedBy := func(allowed ...string) {
		t.Helper()
		testwait.Until(t, fmt.Sprintf("the agent to serve the server and %q", allowed), func() bool {
			list, _ := agent.Controllers() // empty on an error
			return len(list) == 1+len(allowed) && !slices.ContainsFunc(allowed, func(project string) bool {
				return !slices.ContainsFunc(list, func(c home.Controller) bool { return strings.HasPrefix(c.Name, user(project)+"@") })
			})
		})
		for project := range homes {
			// Without a new reason, the request may count as a double click on the previous one.
			form := url.Values{"what": {"run"}, "reason": {time.Now().String()}}
			at, _ := f.post("ana", "/jobs/"+project+"/mark", form)
			want := slices.Contains(allowed, project)
			if want {
				f.until(at, "1 changed")
			} else {
				f.says("/runs/"+f.until(at, "unreachable")+"/text", refused)
			}
			if ran := os.Remove(filepath.Join(marks, project)) == nil; ran != want {
				t.Fatalf("project %s ran on the host: %v, expected only %q to", project, ran, allowed)
			}
		}
	}
	onlyReachedBy("b")

	slow, _ := f.post("ana", "/jobs/b/slow", url.Values{"what": {"run"}})
	testwait.Until(t, "a run in progress on the host", func() bool { return os.Remove(filepath.Join(marks, "slow")) == nil })
	assign("a")
	onlyReachedBy("a")
	writeTree(t, marks, map[string]string{"release": ""})
	f.until(slow, "unreachable")
	if os.Remove(filepath.Join(marks, "late")) == nil {
		t.Error("expected the run in progress to lose the host before its next task")
	}

	assign("")
	onlyReachedBy()
	configure("", access)
	onlyReachedBy("a")
	configure("", "")
	onlyReachedBy("a", "b")
}

// joinByLink starts an agent with what the installation script of an enrollment link gives it.
func joinByLink(t *testing.T, dir, project string) home.Home {
	t.Helper()
	program := func(name string) string { return filepath.Join(os.Getenv("VOLANT_BIN"), name) }
	line, err := exec.Command(program("volant"), "agent", "enrol", "--server-dir", dir, "--project", project).Output()
	if err != nil {
		t.Fatal(err)
	}
	script, err := exec.Command("sh", "-c", strings.Replace(string(line), "| $sudo sh", "", 1)).Output()
	join := regexp.MustCompile(`'(\{"addresses".*\})'`).FindSubmatch(script)
	if err != nil || join == nil {
		t.Fatalf("%v: %s", err, script)
	}
	if n := strings.Count(string(join[1]), `"key"`); n != 2 {
		t.Errorf("expected the keys of the server and the project, got %s", join[1])
	}
	h := t.TempDir()
	run := func(action string) {
		cmd := exec.Command(program("volant-agent"), action, "--home", h)
		cmd.Stdin = strings.NewReader(string(join[1]))
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", action, err, out)
		}
	}
	run("join")
	t.Cleanup(func() { run("uninstall") })
	return home.Home(h)
}
