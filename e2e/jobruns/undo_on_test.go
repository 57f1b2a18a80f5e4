package jobruns_test

import (
	"net/url"
	"os"
	"path/filepath"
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
		{run + " --limit h1 --reason test", 0, "Hosts: 1 undone.\nTo reverse this undo: volant undo ", "old bad"},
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

// TestHostThatChangesAfterThePreviewIsLeftAlone edits a file between the preview and the undo.
func TestHostThatChangesAfterThePreviewIsLeftAlone(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	s := newUndoSite(t, "", "diff: true")
	at, _ := s.post("ana", "/jobs/infra/site", url.Values{"what": {"run"}})
	undo := "/runs/" + s.until(at, "2 hosts changed") + "/undo"
	at, _ = s.post("ana", undo, url.Values{"what": {"check"}, "scope": {"all"}})
	preview := s.until(at, "Would be undone: 2 hosts")

	if err := os.WriteFile(filepath.Join(s.root, "h2"), []byte("edited\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	at, _ = s.post("ana", undo, url.Values{"what": {"undo"}, "from": {preview}})
	first := s.until(at, "Left alone: 1 host")
	s.says("/api/v2/queue", `"items":[]`)
	s.expectFiles("after the undo", "old edited")
	s.says("/api/v2/holds", `"hosts":["h1"]`)
	s.says("/api/v2/hosts/h2", `"status":"pending_changes"`, "The host runs a rejected revision")
	s.says("/api/v2/runs/"+first, `"status":"failed"`, `"undo_result":"partly_undone"`)
	s.says("/runs", "Partly undone", "1 not exact")

	s.says("/runs/"+first, "Changed since", "With an override", "/undo?override=yes&amp;from="+first)
	s.says("/api/v2/runs/"+first+"/undo-items", `"result":"not_reversed","action":"left alone"`, `"cause":"changed_since"`)

	at, _ = s.post("ana", undo, url.Values{"what": {"check"}, "scope": {"all"}, "keep": {filepath.Join(s.root, "h2") + "\r\n"}})
	at, _ = s.post("ana", undo, url.Values{"what": {"undo"}, "from": {s.until(at, "Partly undone: some changes stay")}})
	s.until(at, "Partly undone: 1 host")
	s.says("/api/v2/queue", `"items":[]`)
	s.expectFiles("after an undo that keeps the file", "old edited")

	// A host that is left alone keeps the hold of an earlier undo.
	at, _ = s.post("ana", undo, url.Values{"what": {"undo"}, "from": {first}})
	s.until(at, "Left alone: 1 host")
	s.says("/api/v2/queue", `"items":[]`)
	s.says("/api/v2/holds", `"hosts":["h1"]`, `"hosts":["h2"]`)

	s.says(undo+"?override=yes&from="+first, "Override and undo")
	at, _ = s.post("ana", undo, url.Values{"what": {"undo"}, "from": {first}, "override": {"yes"}})
	s.until(at, "Undone: 2 hosts")
	s.says("/api/v2"+at, `"override":true`)
	s.expectFiles("after the override", "old old")
}
