package recording

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestReadHeadAgreesWithGit(t *testing.T) {
	root, linked := t.TempDir(), filepath.Join(t.TempDir(), "linked")
	git := func(dir string, args ...string) string {
		t.Helper()
		out, err := exec.CommandContext(t.Context(), "git", append([]string{"-C", dir, "-c", "user.name=a", "-c", "user.email=a@example.com"}, args...)...).CombinedOutput()
		if err != nil {
			t.Fatalf("git %v: %v: %s", args, err, out)
		}
		return strings.TrimSpace(string(out))
	}
	git(root, "init")
	if got := readHead(root); got != "" {
		t.Errorf("commit of an empty repository = %q, want none", got)
	}
	for _, step := range []struct{ dir, command string }{
		{root, "commit --allow-empty -m one"},
		{root, "pack-refs --all"},
		{root, "commit --allow-empty -m two"},
		{root, "worktree add " + linked},
		{linked, "commit --allow-empty -m three"},
		{linked, "checkout --detach HEAD~2"},
	} {
		git(step.dir, strings.Fields(step.command)...)
		if got, want := readHead(step.dir), git(step.dir, "rev-parse", "HEAD"); got != want {
			t.Errorf("commit after git %s = %q, want %q", step.command, got, want)
		}
	}
}
