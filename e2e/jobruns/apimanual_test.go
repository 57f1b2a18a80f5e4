package jobruns_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"
)

// TestAPIManual runs the examples of docs/api.md as one script. Their comments are its output.
func TestAPIManual(t *testing.T) {
	testneed.Programs(t, "bash", "curl", "jq")
	f := bareFixture(t)
	for name, text := range map[string]string{
		"volant.yml": "defaults: {inventory: hosts}\nadhoc: {}\njobs:\n  patch: {playbook: patch.yml, prompts: {reboot: {type: bool}}}\n",
		"patch.yml":  "- hosts: all\n  gather_facts: false\n  tasks: [{assert: {that: reboot is true}}]\n",
		"hosts":      "web1 ansible_connection=local\n",
	} {
		if err := os.WriteFile(filepath.Join(f.project, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	f.start()
	t.Cleanup(func() { f.stop() })
	var token struct{ Secret string }
	if err := f.people["ana"].Call(f.address+"/api/v2/account/tokens", `{"name": "manual", "scope": "admin"}`, &token); err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile("../../docs/api.md")
	if err != nil {
		t.Fatal(err)
	}
	var script, want strings.Builder
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		script.WriteString(block[1])
	}
	for _, comment := range regexp.MustCompile(`(?m)^# (.*\n)`).FindAllStringSubmatch(script.String(), -1) {
		want.WriteString(comment[1])
	}
	script.WriteString(`grep -q 'PLAY RECAP' output.txt; until api queue | jq -e '.items == []' >/dev/null; do sleep 0.1; done`)
	ctx, cancel := context.WithTimeout(t.Context(), testwait.Timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-euo", "pipefail", "-c", script.String())
	cmd.Dir, cmd.Env = t.TempDir(), []string{"PATH=" + os.Getenv("PATH"), "URL=" + f.address, "TOKEN=" + token.Secret, "PASSWORD=" + harness.ServerPassword}
	got, err := cmd.CombinedOutput()
	if diff := cmp.Diff(want.String(), string(got)); err != nil || diff != "" || want.Len() == 0 {
		t.Errorf("want the output that the manual shows, got %v and (-want +got):\n%s\nrequests: %s", err, diff, f.people["ana"].Get(f.address+"/api/v2/requests").Body)
	}
}
