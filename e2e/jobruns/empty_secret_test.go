package jobruns_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestEmptySecretPromptDoesNotRevealTheEarlierAnswer(t *testing.T) {
	const earlier = "purple-kettles"
	f := bareFixture(t)
	home := t.TempDir()
	conf := filepath.Join(home, "conf")
	writeTree(t, f.project, map[string]string{
		"volant.yml": "jobs: {site: {playbook: site.yml, inventory: hosts, prompts: {word: {type: secret}}}}\n",
		"hosts":      playbooks["hosts"],
		"site.yml":   `[{hosts: localhost, gather_facts: false, tasks: [copy: {dest: ` + conf + `, mode: "0644", content: "shop {{ word }}\n"}]}]`,
	})
	f.start()
	t.Cleanup(func() { f.stop() })

	var token struct{ Secret string }
	err := f.people["ana"].Call(f.address+"/api/v2/account/tokens", `{"name": "ci", "scope": "admin"}`, &token)
	if err != nil {
		t.Fatal(err)
	}
	writeTree(t, home, map[string]string{"token": token.Secret})
	volant := func(args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), filepath.Join(os.Getenv("VOLANT_BIN"), "volant"), append(args, "--on", f.address, "infra/site")...)
		cmd.Env = append(os.Environ(), "HOME="+home, "VOLANT_REPORT_TOKEN_FILE="+filepath.Join(home, "token"))
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("expected volant %v to succeed, got %v:\n%s", args, err, out)
		}
		return string(out)
	}

	volant("playbook", "-e", "word="+earlier)
	for _, out := range []string{volant("plan"), volant("playbook", "--check")} {
		if strings.Contains(out, earlier) || !strings.Contains(out, "+shop") {
			t.Errorf("expected a diff without the earlier answer, got:\n%s", out)
		}
	}
}
