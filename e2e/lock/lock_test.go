package lock

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/internal/testkit/galaxytest"
	"volant/internal/testkit/gittest"
)

const play = "playbook site.yml"

// lockedProject commits the lock of a new project, and returns the user who made it.
func lockedProject(t *testing.T, s *sources) (*gittest.Remote, *user) {
	t.Helper()
	project := s.project()
	author := newUser(t, project.Dir, s.env())
	author.run(t, "lock", "ansible-core: 2.19")
	if status := project.Git("status", "--porcelain"); status != "?? volant.lock" {
		t.Errorf("expected volant lock to write only volant.lock, got:\n%s", status)
	}
	commit(t, project, nil)
	return project, author
}

// The subtests share one lock and one environment, because each takes seconds to make.
func TestCloneRunsTheLockedVersions(t *testing.T) {
	t.Parallel()
	s := newSources(t)
	project, author := lockedProject(t, s)
	locked := author.read(t, "volant.lock")

	t.Run("the lock has commits and system packages but no credentials", func(t *testing.T) {
		want := []string{"libacme-dev"}
		for _, repo := range s.repos {
			want = append(want, repo.Git("rev-parse", "HEAD"))
		}
		for _, word := range want {
			if !strings.Contains(locked, word) {
				t.Errorf("expected %q in the lock:\n%s", word, locked)
			}
		}
		if strings.Contains(locked, secret) || strings.Contains(locked, "acme-linter") {
			t.Errorf("expected neither credentials nor packages for a collection's tests in the lock:\n%s", locked)
		}
	})

	s.publish("1.1.0")
	// A git hook or a cron job may have such variables. They must not affect a build.
	u := clone(t, project, append(s.env(), "LC_ALL=C", "PIP_TARGET="+t.TempDir(), "GIT_DIR="+project.Dir+"/.git", "GIT_WORK_TREE="+project.Dir))
	built := t.Run("concurrent first runs share one build", func(t *testing.T) {
		var downloads atomic.Int32
		s.galaxy.OnDownload(func(file string) {
			if strings.HasPrefix(file, "acme-web-") {
				downloads.Add(1)
			}
		})
		var runs []*process
		for range 3 {
			runs = append(runs, u.start(t, "playbook", "site.yml"))
		}
		for _, p := range runs {
			p.wait(t, true).wantVersions(t, versions("1.0.0"))
		}
		if n, found := downloads.Load(), u.environments(t); n != 1 || len(found) != 1 {
			t.Errorf("expected one download of acme.web and one environment, got %d and %v", n, found)
		}
	})
	if !built {
		return
	}

	t.Run("no credentials are stored in the home directory", func(t *testing.T) {
		for name, text := range galaxytest.ReadDir(t, u.home) {
			if strings.Contains(text, secret+"-") {
				t.Errorf("expected no credentials in %s", name)
			}
		}
	})

	t.Run("later runs need no source", func(t *testing.T) {
		s.galaxy.OnDownload(func(file string) { t.Errorf("expected no download, got %s", file) })
		defer s.galaxy.OnDownload(nil)
		u.run(t, "lock --check")
		p := u.run(t, play+" --locked")
		p.wantVersions(t, versions("1.0.0"))
		if strings.Contains(p.output(), "volant.lock") {
			t.Errorf("expected no message about the lock:\n%s", p.output())
		}
	})

	t.Run("compare uses what is installed", func(t *testing.T) { testCompareUsesInstalledCopies(t, u) })

	t.Run("a stale lock is an error", func(t *testing.T) {
		for name, addition := range map[string]string{
			"requirements.txt":             "acme-client<2\n",
			"collections/requirements.yml": "  - acme.base\n",
			"roles/requirements.yml":       "- src: acme.other\n",
		} {
			t.Run(name, func(t *testing.T) {
				u.edit(t, name, u.read(t, name)+addition)
				u.refused(t, "lock --check", "volant lock")
				u.refused(t, "lock --install", "volant lock")
				u.refused(t, play, "out of date", "volant lock")
				if u.read(t, "volant.lock") != locked {
					t.Error("expected the lock to stay as it is")
				}
			})
		}
	})

	t.Run("a merge conflict is an error with its line", func(t *testing.T) {
		u.edit(t, "volant.lock", locked+"<<<<<<< HEAD\n=======\n>>>>>>> other\n")
		u.refused(t, play, fmt.Sprintf("volant.lock:%d", strings.Count(locked, "\n")+1))
	})

	t.Run("locking again changes no byte", func(t *testing.T) {
		u.run(t, "lock")
		if diff := cmp.Diff(locked, u.read(t, "volant.lock")); diff != "" {
			t.Errorf("expected the same lock (-before +after):\n%s", diff)
		}
	})
}
