// Package gittest provides git repositories for tests.
package gittest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Remote is a git repository with a work tree.
type Remote struct {
	t   *testing.T
	Dir string
}

// New creates a repository with the branch main. It skips the test without git.
func New(t *testing.T) *Remote {
	t.Helper()
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("git is not installed")
	}
	g := &Remote{t, t.TempDir()}
	g.Git("init", "-q", "-b", "main")
	return g
}

// Git runs git in the repository and returns its output.
func (g *Remote) Git(args ...string) string {
	g.t.Helper()
	cmd := exec.CommandContext(g.t.Context(), "git", append([]string{"-c", "user.name=ana", "-c", "user.email=ana@example.com", "-c", "maintenance.auto=false"}, args...)...)
	cmd.Dir, cmd.Env = g.Dir, []string{"PATH=" + os.Getenv("PATH"), "GIT_CONFIG_NOSYSTEM=1", "GIT_CONFIG_GLOBAL=" + os.DevNull}
	out, err := cmd.CombinedOutput()
	if err != nil {
		g.t.Fatalf("git %v: %v\n%s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// Commit commits a volant.yml and an empty site.yml, and returns the commit.
func (g *Remote) Commit(volantYML string) string {
	g.t.Helper()
	for name, text := range map[string]string{"volant.yml": volantYML, "site.yml": "- hosts: all\n"} {
		if err := os.WriteFile(filepath.Join(g.Dir, name), []byte(text), 0o600); err != nil {
			g.t.Fatal(err)
		}
	}
	g.Git("add", "volant.yml", "site.yml")
	g.Git("commit", "-q", "-m", "a change")
	return g.Git("rev-parse", "HEAD")
}
