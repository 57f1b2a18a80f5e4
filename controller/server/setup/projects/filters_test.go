package projects

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/server/setup/settings"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/testneed"
)

const largeFile = "the real content\n"

func addFiles(t *testing.T, g *gittest.Remote, files map[string]string) string {
	t.Helper()
	for name, text := range files {
		must(t, os.WriteFile(filepath.Join(g.Dir, name), []byte(text), 0o600))
		g.Git("add", name)
	}
	return g.Commit(siteJob)
}

// addLargeFile commits app.bin to Git LFS.
func addLargeFile(t *testing.T, g *gittest.Remote) string {
	t.Helper()
	testneed.Programs(t, "git-lfs")
	g.Git("lfs", "install", "--local")
	g.Git("lfs", "track", "*.bin")
	g.Git("add", ".gitattributes")
	return addFiles(t, g, map[string]string{"app.bin": largeFile, ".lfsconfig": "[lfs]\n\tfetchexclude = *\n"})
}

// hideGitLFS leaves git-lfs out of the PATH until the result is called.
func hideGitLFS(t *testing.T) (install func()) {
	t.Helper()
	program, err := exec.LookPath("git-lfs")
	must(t, err)
	bin := t.TempDir()
	for _, name := range []string{"git", "sh", "cat", "basename", "sed", "uname"} {
		path, err := exec.LookPath(name)
		must(t, err, os.Symlink(path, filepath.Join(bin, name)))
	}
	t.Setenv("PATH", bin)
	return func() { must(t, os.Symlink(program, filepath.Join(bin, "git-lfs"))) }
}

func expectFile(t *testing.T, m *Manager, name, want string) {
	t.Helper()
	if got, err := os.ReadFile(filepath.Join(m.Path("infra"), name)); string(got) != want {
		t.Errorf("%s: got %q and %v, want %q", name, got, err, want)
	}
}

func expectRefusedSync(t *testing.T, m *Manager, parts ...string) {
	t.Helper()
	err := m.Sync(t.Context(), "infra")
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("expected an error with %q, got %v", part, err)
		}
	}
}

func writeGitConfig(t *testing.T, m *Manager, text string) {
	t.Helper()
	home, _ := lookup(m.Env, "HOME")
	must(t, os.WriteFile(filepath.Join(home, ".gitconfig"), []byte(text), 0o600))
}

func TestLFSFilesAreFetchedOrTheCommitIsRefused(t *testing.T) {
	for _, file := range []string{"app.bin", "roles/app.bin"} {
		t.Run(file, func(t *testing.T) {
			g, large := gittest.New(t), gittest.New(t)
			good := g.Commit(siteJob)
			head := addLargeFile(t, large)
			if file == "app.bin" {
				head = addLargeFile(t, g)
			} else {
				head = addSubmodule(t, g, large.Dir, head)
			}
			g.Git("branch", "stable", good)
			install := hideGitLFS(t)
			m := newManager(t, infra(t, settings.Project{Git: g.Dir, Branch: "stable"}, ""))
			writeGitConfig(t, m, "[protocol \"file\"]\n\tallow = always\n")
			must(t, m.Sync(t.Context(), "infra"))

			g.Git("-c", "core.hooksPath=/dev/null", "branch", "--force", "stable", head)
			expectRefusedSync(t, m, file+" is a Git LFS pointer", "install git-lfs")
			expect(t, m, good, "lfs")

			install()
			must(t, m.Sync(t.Context(), "infra"))
			expect(t, m, head, "")
			expectFile(t, m, file, largeFile)
		})
	}
}

func TestMissingLFSObjectRefusesTheCommit(t *testing.T) {
	g := gittest.New(t)
	good := g.Commit(siteJob)
	m := newManager(t, infra(t, settings.Project{Git: g.Dir, Branch: "main"}, ""))
	must(t, m.Sync(t.Context(), "infra"))
	addLargeFile(t, g)
	must(t, os.RemoveAll(filepath.Join(g.Dir, ".git", "lfs", "objects")))
	expectRefusedSync(t, m, "app.bin")
	expect(t, m, good, "fetch")
}

func TestPointersInAnExistingCheckoutDoNotRunAndAreReplaced(t *testing.T) {
	g := gittest.New(t)
	head := addLargeFile(t, g)
	m := newManager(t, infra(t, settings.Project{Git: g.Dir, Branch: "main"}, ""))
	must(t, m.Sync(t.Context(), "infra"))
	must(t, os.WriteFile(filepath.Join(m.Path("infra"), "app.bin"), []byte(g.Git("show", "HEAD:app.bin")+"\n"), 0o600))

	m = New(m.Config)
	if err := m.CheckFiles(m.Get("infra")); err == nil || !strings.Contains(err.Error(), "app.bin") {
		t.Errorf("expected a refusal that names app.bin, got %v", err)
	}
	must(t, m.Sync(t.Context(), "infra"), m.CheckFiles(m.Get("infra")))
	expect(t, m, head, "")
	expectFile(t, m, "app.bin", largeFile)
}

func TestOtherFiltersMustRun(t *testing.T) {
	g := gittest.New(t)
	good := g.Commit(siteJob)
	m := newManager(t, infra(t, settings.Project{Git: g.Dir, Branch: "main"}, ""))
	must(t, m.Sync(t.Context(), "infra"))
	head := addFiles(t, g, map[string]string{".gitattributes": "*.key filter=crypt\nplain.key -filter\n", "tls.key": "stored\n", "plain.key": "a\n"})

	expectRefusedSync(t, m, "tls.key needs the git filter crypt")
	writeGitConfig(t, m, "[filter \"crypt\"]\n\tsmudge = false\n")
	expectRefusedSync(t, m, "tls.key", "crypt")
	expect(t, m, good, "fetch")

	writeGitConfig(t, m, "[core]\n\tautocrlf = true\n[filter \"crypt\"]\n\tsmudge = tr a-z A-Z\n")
	must(t, m.Sync(t.Context(), "infra"))
	expect(t, m, head, "")
	expectFile(t, m, "tls.key", "STORED\n")
	expectFile(t, m, "plain.key", "a\n")
}

func TestEveryGitProjectIsPolled(t *testing.T) {
	g := gittest.New(t)
	g.Commit(siteJob)
	m := newManager(t, infra(t, settings.Project{Git: g.Dir}, ""))
	must(t, m.Sync(t.Context(), "infra"))
	if left := time.Until(m.state("infra").due); left > time.Minute {
		t.Errorf("expected the next sync within a minute, got %s", left)
	}
}
