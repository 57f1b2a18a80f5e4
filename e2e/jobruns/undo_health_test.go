package jobruns_test

import (
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/e2e/harness"
)

// TestUndoUsesThePlaybooksOfItsRun undoes a run after a commit has changed the job's playbooks.
func TestUndoUsesThePlaybooksOfItsRun(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	if !harness.InPrivateNetwork(t) { // the baseline of a process host would have the ports of other tests
		return
	}
	s := newUndoSite(t, "", "diff: true")
	signals := t.TempDir()
	playbooks := func(prefix string) map[string]string {
		files := map[string]string{}
		for _, step := range []string{"drain", "verify", "undrain"} {
			name := prefix + step + "-{{ inventory_hostname }}"
			command := "cd " + signals + "; name=" + name + "-$(cat {{ root }}/{{ inventory_hostname }}); echo $name >>log; test ! -e $name"
			files[step+".yml"] = "- hosts: all\n  gather_facts: false\n  tasks:\n    - shell: " + command + "\n"
		}
		return files
	}
	const keys = "verify: verify.yml, drain: drain.yml, undrain: undrain.yml"
	s.commit(keys, playbooks(""))
	at, _ := s.post("ana", "/jobs/infra/site", url.Values{"what": {"run"}})
	run := s.until(at, "2 hosts changed")
	s.commit(keys, playbooks("later-"))

	form := "/runs/" + run + "/undo"
	s.says(form, `name="no_verify"`, `name="no_drain"`)
	at, _ = s.post("ana", form, url.Values{"what": {"check"}, "scope": {"all"}, "no_verify": {"yes"}})
	preview := s.until(at, "Would be undone: 2 hosts")
	s.says("/api/v2"+at, `"no_verify":true`)
	s.says(form+"?from="+preview, "Hosts are not verified.", "The drain playbook would run on h1, h2. The undrain")

	remoteCommand := s.remoteCommand()
	writeTree(t, signals, map[string]string{"verify-h2-old": "", "verify-h2-bad": ""})
	for _, tc := range []struct {
		args               string
		code               int
		text, steps, files string
	}{
		{"--verify verify.yml", 2, "--on supports only", "", "bad bad"},
		{"", 2, "the undo left the host drained", "drain-h2-bad verify-h2-bad verify-h2-old", "bad old"},
		{"--limit h2 --no-verify", 0, "Hosts: 1 undone.", "undrain-h2-old", "bad old"},
		{"--limit h1 --no-drain", 0, "Hosts: 1 undone.", "verify-h1-bad verify-h1-old", "old old"},
	} {
		writeTree(t, signals, map[string]string{"log": ""})
		cmd := remoteCommand(append([]string{"undo", run}, strings.Fields(tc.args)...)...)
		out, _ := cmd.CombinedOutput() // its code is checked
		if code := cmd.ProcessState.ExitCode(); code != tc.code || !strings.Contains(string(out), tc.text) {
			t.Fatalf("undo %s: expected exit code %d and %q, got %d:\n%s", tc.args, tc.code, tc.text, code, out)
		}
		log, err := os.ReadFile(filepath.Join(signals, "log"))
		if got := strings.Join(strings.Fields(string(log)), " "); err != nil || got != tc.steps {
			t.Fatalf("undo %s: expected the steps %q, got %q (%v)", tc.args, tc.steps, got, err)
		}
		s.expectFiles("after undo "+tc.args, tc.files)
	}
}
