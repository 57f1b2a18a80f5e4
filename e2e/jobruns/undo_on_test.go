package jobruns_test

import (
	"net/url"
	"strings"
	"testing"

	"volant/e2e/harness"
)

func TestUndoFromTheCommandLine(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	s := newUndoSite(t, "", "diff: true")
	at, _ := s.post("ana", "/jobs/infra/site", url.Values{"what": {"run"}})
	run, remoteCommand := s.until(at, "2 hosts changed"), s.remoteCommand()
	for _, tc := range []struct {
		args        string
		code        int
		text, files string
	}{
		{"last", 2, "whole ID", "bad bad"},
		{run + " -K", 2, "--on supports only", "bad bad"},
		{run + " --limit h3", 1, "did not change the host", "bad bad"},
		{run + " --check", 0, "would restore", "bad bad"},
		{run + " --limit h1 --reason test", 0, "Hosts: 1 undone.", "old bad"},
		{run + " --json", 0, `"state": "undone"`, "old old"},
	} {
		cmd := remoteCommand(append([]string{"undo"}, strings.Fields(tc.args)...)...)
		out, _ := cmd.CombinedOutput() // its code is checked
		if code := cmd.ProcessState.ExitCode(); code != tc.code || !strings.Contains(string(out), tc.text) {
			t.Fatalf("undo %s: expected exit code %d and %q, got %d:\n%s", tc.args, tc.code, tc.text, code, out)
		}
		s.expectFiles("after undo "+tc.args, tc.files)
	}
}
