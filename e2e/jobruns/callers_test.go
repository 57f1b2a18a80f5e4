package jobruns_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/json"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"volant/controller/server/relay"
	"volant/controller/server/setup/settings"
	"volant/internal/freeport"
	"volant/internal/keyfile"
	"volant/internal/testkit/testwait"
)

// TestReturningHostCatchesUp expects a job to run automatically when an outbound agent that was offline
// reconnects. The job's transfer limit applies through the relay.
func TestReturningHostCatchesUp(t *testing.T) {
	t.Run("unassigned", func(t *testing.T) { catchUp(t, "", "enrolled.yml") })
	t.Run("assigned", func(t *testing.T) { catchUp(t, "infra", "enrolled.d/infra.yml") })
}

func catchUp(t *testing.T, project, inventory string) {
	t.Parallel() // it mostly waits for the scheduler
	f := bareFixture(t)
	f.database = "" // the test works with the files of the data directory
	port := freeport.Address(t).String()
	f.with = func(s *settings.Settings) { s.Relay = settings.Relay{Listen: port, Address: port} }
	random := make([]byte, 200_000)
	_, _ = rand.Read(random)
	f.write(map[string]string{
		"volant.yml": "jobs: {laptops: {playbook: p.yml, inventory: volant.enrolled, schedules: [{cron: '0 0 29 2 *', zone: UTC, catch_up: 7d}]},\n" +
			"  limited: {playbook: copy.yml, inventory: volant.enrolled, env: {VOLANT_MAX_TRANSFER_RATE: 100kB}}}\n",
		"copy.yml": "- hosts: all\n  gather_facts: false\n  tasks: [{copy: {src: random, dest: '" + t.TempDir() + "/'}}]\n",
		"random":   string(random),
		"p.yml":    "- hosts: all\n  gather_facts: false\n  tasks: [{command: 'true'}]\n",
	})
	f.start()
	t.Cleanup(func() { f.stop() })

	// What the printed command gives the agent.
	var join relay.Join
	text, err := os.ReadFile(filepath.Join(f.dir, "call.json"))
	if err == nil {
		err = json.Unmarshal(text, &join)
	}
	key, kerr := keyfile.Load(filepath.Join(f.dir, "controller.key"))
	if err != nil || kerr != nil {
		t.Fatal(err, kerr)
	}
	write(t, filepath.Join(f.dir, "server.yml"), "relay: {listen: '"+port+"', address: '"+port+"'}\nprojects: {infra: {path: '"+t.TempDir()+"'}}\n")
	out, err := exec.Command(filepath.Join(os.Getenv("VOLANT_BIN"), "volant"), "agent", "enrol", "--server-dir", f.dir, "--project", project).Output()
	token := regexp.MustCompile(`/enrol/([A-Z2-7]+)`).FindSubmatch(out)
	if err != nil || token == nil {
		t.Fatalf("%v: %s", err, out)
	}
	join.Token = string(token[1])
	join.Controllers = []relay.Controller{{Key: key.Public().(ed25519.PublicKey), Name: "runs"}}
	if text, err = json.Marshal(join); err != nil {
		t.Fatal(err)
	}
	home := t.TempDir()
	agent := func(action string) *exec.Cmd {
		cmd := exec.Command(filepath.Join(os.Getenv("VOLANT_BIN"), "volant-agent"), action, "--home", home)
		cmd.Stdin = strings.NewReader(string(text))
		return cmd
	}
	if out, err := agent("join").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	t.Cleanup(func() {
		if out, err := agent("uninstall").CombinedOutput(); err != nil {
			t.Errorf("%v: %s", err, out)
		}
	})

	// The relay writes the inventory after it has admitted the host.
	testwait.Until(t, "the host in "+inventory, func() bool {
		text, err := os.ReadFile(filepath.Join(f.dir, inventory))
		return err == nil && strings.Contains(string(text), "volant_agent_key")
	})

	var serving struct{ PID int }
	if text, err := os.ReadFile(filepath.Join(home, "agent.json")); err != nil || json.Unmarshal(text, &serving) != nil {
		t.Fatal(err, serving)
	}
	if err := syscall.Kill(serving.PID, syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	at, _ := f.post("ana", "/jobs/infra/laptops", url.Values{"what": {"run"}})
	f.until(at, "unreachable")
	again := agent("serve")
	if err := again.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = again.Process.Signal(syscall.SIGTERM)
		_ = again.Wait()
	})
	f.await("/runs?who=schedule", "a run that catches up", func(_, body string) bool {
		return strings.Contains(body, "1 changed") || strings.Contains(body, `class="state applied"`)
	})
	if text, err := os.ReadFile(filepath.Join(f.dir, inventory)); !strings.Contains(string(text), "volant_agent_key") {
		t.Errorf("%s: %s, %v; want the host", inventory, text, err)
	}

	begin := time.Now()
	at, _ = f.post("ana", "/jobs/infra/limited", url.Values{"what": {"run"}})
	f.until(at, "1 changed")
	if took := time.Since(begin); took < 1900*time.Millisecond {
		t.Errorf("200 kB passed the relay in %s, want the job's limit of 100 kB per second", took)
	}
}
