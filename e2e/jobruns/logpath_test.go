package jobruns_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestLogPathOfAJobLacksItsSecrets(t *testing.T) {
	const secret = "purple-kettles"
	f := bareFixture(t)
	home := t.TempDir()
	log := filepath.Join(home, "ansible.log")
	writeTree(t, f.project, map[string]string{
		"volant.yml":  "jobs: {site: {playbook: site.yml, inventory: hosts, vars: {release: twenty-seven}, prompts: {word: {type: secret}}}}\n",
		"ansible.cfg": "[defaults]\nlog_path = " + log + "\n",
		"hosts":       playbooks["hosts"],
		"site.yml":    `[{hosts: localhost, gather_facts: false, tasks: [debug: {msg: "{{ release }} {{ word }}"}]}]`,
	})
	f.start()
	t.Cleanup(func() { f.stop() })

	var token struct{ Secret string }
	if err := f.people["ana"].Call(f.address+"/api/v2/account/tokens", `{"name": "ci", "scope": "admin"}`, &token); err != nil {
		t.Fatal(err)
	}
	writeTree(t, home, map[string]string{"token": token.Secret})
	cmd := exec.CommandContext(t.Context(), filepath.Join(os.Getenv("VOLANT_BIN"), "volant"), "playbook", "-e", "word="+secret, "--on", f.address, "infra/site")
	cmd.Env = append(os.Environ(), "HOME="+home, "VOLANT_REPORT_TOKEN_FILE="+filepath.Join(home, "token"))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("expected the job to succeed, got %v:\n%s", err, out)
	}
	text, err := os.ReadFile(log)
	if err != nil || strings.Contains(string(text), secret) || !strings.Contains(string(text), "twenty-seven ********") {
		t.Errorf("expected a log with the variable and without the secret, got %v:\n%s", err, text)
	}
}
