package reach_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// reference is what ansible-core answers.
func (s *settings) reference(t *testing.T, core string) string {
	t.Helper()
	plugins, err := filepath.Abs("testdata/reference")
	if err != nil {
		t.Fatal(err)
	}
	play := "- hosts: all\n  gather_facts: false\n"
	for line := range strings.SplitSeq(strings.TrimSpace(s.keywords), "\n") {
		play += "  " + line + "\n"
	}
	play += "  tasks:\n    - probe:\n"
	for _, n := range variables {
		play += "        " + n + ": \"{{ " + n + " | default('unset') }}\"\n"
	}
	site := filepath.Join(s.dir, "site.yml")
	if err := os.WriteFile(site, []byte(play), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(filepath.Join(core, "bin", "ansible-playbook"), append([]string{"-i", "hosts.yml", "site.yml"}, s.flags...)...)
	cmd.Dir = s.dir
	cmd.Env = []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + s.dir, "LC_ALL=C.UTF-8", "PYTHONDONTWRITEBYTECODE=1", "ANSIBLE_STDOUT_CALLBACK=results",
		"ANSIBLE_ACTION_PLUGINS=" + filepath.Join(plugins, "action_plugins"), "ANSIBLE_CALLBACK_PLUGINS=" + filepath.Join(plugins, "callback_plugins"),
	}
	for k, v := range s.env {
		cmd.Env = append(cmd.Env, k+"="+v)
	}
	out, err := cmd.Output() // fails when a host does
	var lines []string
	for line := range strings.SplitSeq(strings.TrimSpace(string(out)), "\n") {
		var r struct {
			Name, Error string
			Answer      *answer
		}
		if json.Unmarshal([]byte(line), &r) != nil {
			continue
		}
		if r.Answer == nil {
			lines = append(lines, r.Name+"\n  error "+strings.TrimPrefix(r.Error, "Task failed: ")+"\n")
			continue
		}
		lines = append(lines, r.Name+"\n"+r.Answer.String())
	}
	if len(lines) == 0 {
		t.Fatalf("ansible-core: %v\n%s", err, out)
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}
