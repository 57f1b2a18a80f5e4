package jobruns_test

import (
	"crypto/ed25519"
	"encoding/json"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"volant/controller/server/relay"
	"volant/controller/server/setup/settings"
	"volant/e2e/harness"
	"volant/internal/freeport"
	"volant/internal/keyfile"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/testwait"
)

// linkSite is a server with a relay, and a project in git whose job web has a released revision.
type linkSite struct {
	*fixture
	repository *gittest.Remote
}

func newLinkSite(t *testing.T, files map[string]string) linkSite {
	harness.SystemTier(t)
	t.Parallel()
	s, port := linkSite{bareFixture(t), gittest.New(t)}, freeport.Address(t).String()
	files["web.yml"] = "- hosts: all\n  gather_facts: false\n  tasks: [{command: 'touch " + s.project + "/{{ inventory_hostname }}-{{ word | default(0) }}'}]\n"
	commitFiles(t, s.repository, files)
	s.with = func(set *settings.Settings) {
		set.Relay, set.Projects = settings.Relay{Listen: port, Address: port}, map[string]settings.Project{"infra": {Git: s.repository.Dir}}
	}
	s.start()
	t.Cleanup(func() { s.stop() })
	text := "relay: {listen: '" + port + "', address: '" + port + "'}\nprojects: {infra: {git: '" + s.repository.Dir + "'}}\n"
	if s.database != "" {
		text += "database: '" + s.database + "'\n"
	}
	write(t, filepath.Join(s.dir, "server.yml"), text) // for the command line
	s.says("/jobs", "/jobs/infra/web")
	at, _ := s.post("ana", "/jobs/infra/web", url.Values{"what": {"run"}})
	s.until(at, "")
	return s
}

func (s linkSite) volantAgent(args ...string) string {
	s.t.Helper()
	out, err := exec.Command(filepath.Join(os.Getenv("VOLANT_BIN"), "volant"), append([]string{"agent", "--server-dir", s.dir}, args...)...).CombinedOutput()
	if err != nil {
		s.t.Fatalf("volant agent %v: %v: %s", args, err, out)
	}
	return string(out)
}

// enroll runs a real agent with the token in a text, and returns its home and what join printed.
func (s linkSite) enroll(text string, options ...string) (home, printed string) {
	home = s.t.TempDir()
	s.t.Cleanup(func() { _, _ = agentCommand(home, "uninstall").CombinedOutput() })
	return home, s.joinFrom(home, text, options...)
}

func (s linkSite) joinFrom(home, text string, options ...string) (printed string) {
	s.t.Helper()
	var join relay.Join
	call, err := os.ReadFile(filepath.Join(s.dir, "call.json"))
	key, keyErr := keyfile.Load(filepath.Join(s.dir, "controller.key"))
	token := regexp.MustCompile(`/enrol/([A-Z2-7]+)`).FindStringSubmatch(text)
	if err != nil || keyErr != nil || token == nil || json.Unmarshal(call, &join) != nil {
		s.t.Fatalf("expected a token and the relay's address: %v, %v, %s", err, keyErr, text)
	}
	join.Token, join.Controllers = token[1], []relay.Controller{{Key: key.Public().(ed25519.PublicKey), Name: "runs"}}
	call, _ = json.Marshal(join) // it was read from JSON
	cmd := agentCommand(home, "join")
	cmd.Args = append(cmd.Args, options...)
	cmd.Stdin = strings.NewReader(string(call))
	out, _ := cmd.CombinedOutput() // callers check the text
	return string(out)
}

func agentCommand(home, action string) *exec.Cmd {
	return exec.Command(filepath.Join(os.Getenv("VOLANT_BIN"), "volant-agent"), action, "--home", home)
}

// configured waits until the job has run on a host, and removes its trace.
func (s linkSite) configured(name string) {
	s.t.Helper()
	if !testwait.Poll(testwait.Timeout, func() bool { return os.Remove(filepath.Join(s.project, name)) == nil }) {
		_, page := s.get("ana", "/jobs/infra/web")
		s.t.Fatalf("expected the job to create %s:\n%s", name, page)
	}
}

func (s linkSite) fleetHas(want string) {
	s.t.Helper()
	s.await("/api/v2/fleet", want, func(_, body string) bool { return strings.Contains(body, want) })
}

const convergingJob = "web: {playbook: web.yml, inventory: volant.enrolled, converge: true}"

func TestHostCannotChooseAReservedName(t *testing.T) {
	own, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	numbered := func(n string) string { // the variants come before a domain
		label, _, _ := strings.Cut(own, ".")
		return label + "-" + n + own[len(label):]
	}
	listed := filepath.Join(t.TempDir(), "listed")
	s := newLinkSite(t, map[string]string{
		"volant.yml": "jobs: {" + convergingJob + ", cloud: {playbook: web.yml, inventory: cloud.sh}, plain: {playbook: web.yml}, static: {playbook: web.yml, inventory: hosts}}",
		"host_vars/" + strings.ToUpper(own) + ".yml":     "word: secret\n",
		"plays/host_vars/" + numbered("2") + "/vars.yml": "word: secret\n",
		"hosts":    numbered("3") + "\n",
		"cloud.sh": "{}\n",
	})
	s.repository.Git("rm", "-qr", "host_vars") // only the released commit has it
	if err := os.Chmod(filepath.Join(s.repository.Dir, "cloud.sh"), 0o700); err != nil {
		t.Fatal(err)
	}
	script := "#!/bin/sh\nexec cat " + listed + "\n" // it fails until the test writes that file
	commit := commitFiles(t, s.repository, map[string]string{"cloud.sh": script})
	s.post("ana", "/jobs/infra", nil)
	s.says("/jobs", commit[:7])
	narrow := s.volantAgent("enroll", "--job", "web", "--name", own, "--name", numbered("2"))
	brief := []string{"--wait", "--timeout=2s"} // join reports a temporary refusal only when its time is up
	home, printed := s.enroll(narrow, brief...)
	testwait.Until(t, "an answer of the server", func() bool {
		if !strings.Contains(printed, "has not responded yet") {
			return true
		}
		printed = s.joinFrom(home, narrow, brief...)
		return false
	})
	if !strings.Contains(printed, "could not check the name") || !strings.Contains(printed, "keeps retrying") {
		t.Errorf("expected the host to wait while a listing fails, got %s", printed)
	}
	write(t, listed+".next", `{"`+numbered("4")+`": [], "_meta": {"hostvars": {}}}`)
	if err := os.Rename(listed+".next", listed); err != nil {
		t.Fatal(err)
	}
	printed = s.joinFrom(home, narrow) // it waits for the next listing
	if !strings.Contains(printed, "no free variant") {
		t.Errorf("expected a refusal, got %s", printed)
	}
	_, page := s.post("ana", "/access/callers", url.Values{"hosts": {"1"}, "days": {"1"}, "jobs": {"infra/web"}, "names": {own + ", " + numbered("?")}})
	if _, printed := s.enroll(page); !strings.Contains(printed, "enrolled as "+numbered("5")+" ") {
		t.Fatalf("expected the first name that means nothing, got %s", printed)
	}
	s.configured(numbered("5") + "-0")

	jobs := "/access/callers/" + numbered("5") + "/jobs"
	if _, page := s.post("ana", jobs, url.Values{"jobs": {"web, plain"}}); !strings.Contains(page, "infra/plain does not have converge") {
		t.Errorf("expected the cause of the refusal:\n%s", page)
	}
	s.says("/api/v2/enrolled-hosts", `"jobs":["infra/web"]`)
	s.post("ana", jobs, url.Values{"jobs": {""}})
	s.says("/api/v2/enrolled-hosts", `"jobs":[]`)

	if _, printed := s.enroll(s.volantAgent("enroll")); !strings.Contains(printed, "has host_vars") {
		t.Errorf("expected a link without options to give another name, got %s", printed)
	}
}

func TestRebuiltHostIsConfiguredAgainAndExpires(t *testing.T) {
	s := newLinkSite(t, map[string]string{"volant.yml": "jobs: {" + convergingJob + "}", "host_vars/web1.yml": "word: secret\n"})
	old, _ := s.enroll(s.volantAgent("enroll", "--replace", "web1"))
	s.volantAgent("admit", "web1", "--job", "web")
	s.configured("web1-secret")
	s.fleetHas(`"hosts":{"total":1,"in_sync":1`)

	home, _ := s.enroll(s.volantAgent("enroll", "--replace", "web1", "--ephemeral", "10s"))
	s.configured("web1-secret")
	s.fleetHas(`"hosts":{"total":1,"in_sync":1`)
	if !testwait.Poll(testwait.Timeout, func() bool {
		log, _ := os.ReadFile(filepath.Join(old, "log")) // it may not exist yet
		return strings.Contains(string(log), "removed from the server")
	}) {
		t.Error("expected the old agent to be disconnected")
	}

	var serving struct{ PID int }
	if text, err := os.ReadFile(filepath.Join(home, "agent.json")); err != nil || json.Unmarshal(text, &serving) != nil || syscall.Kill(serving.PID, syscall.SIGTERM) != nil {
		t.Fatalf("expected to stop the agent %d: %v", serving.PID, err)
	}
	s.says("/access/callers", "No hosts are enrolled")
	s.fleetHas(`"hosts":{"total":0`)
	s.await("/metrics", "no metric of web1", func(_, body string) bool { return !strings.Contains(body, "web1") })
	s.says("/hosts/web1", "/runs/")

	again := agentCommand(home, "serve")
	if err := again.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = again.Process.Signal(syscall.SIGTERM)
		_ = again.Wait()
	})
	s.configured("web1-secret")
	s.fleetHas(`"hosts":{"total":1,"in_sync":1`)
}
