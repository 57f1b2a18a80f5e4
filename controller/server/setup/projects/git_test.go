package projects

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/gittest"
)

// TestDefaultBranchChangeIsFollowed checks out a relative submodule, and follows a change of the default branch.
func TestDefaultBranchChangeIsFollowed(t *testing.T) {
	part := gittest.New(t)
	part.Commit("jobs: {}\n")
	g := gittest.New(t)
	if err := os.WriteFile(filepath.Join(g.Dir, ".gitmodules"), []byte("[submodule \"roles\"]\n\tpath = roles\n\turl = ../"+filepath.Base(part.Dir)+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	g.Git("update-index", "--add", "--cacheinfo", "160000,"+part.Git("rev-parse", "HEAD")+",roles")
	const jobs = "jobs:\n  site: {playbook: site.yml, push: main}\n  next: {playbook: site.yml, push: next}\n"
	g.Git("add", ".gitmodules")
	g.Commit(jobs)
	home := t.TempDir() // git takes submodules from a folder only if the user says so
	if err := os.WriteFile(filepath.Join(home, ".gitconfig"), []byte("[protocol \"file\"]\n\tallow = always\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	set := settings.Defaults()
	set.Projects = map[string]settings.Project{"infra": {Git: g.Dir}}
	m := newManager(t, set, "HOME="+home)
	var pushed []string
	m.Pushed = func(ctx context.Context, _, branch string, record func(*store.Tx) error) error {
		pushed = append(pushed, branch)
		return m.DB.Update(ctx, record)
	}
	if err := m.Sync(t.Context(), "infra"); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(m.Path("infra"), "roles", "site.yml")); err != nil {
		t.Errorf("the submodule: %v", err)
	}
	g.Git("branch", "-m", "main", "next")
	want := g.Commit(jobs + "# more\n")
	if err := m.Sync(t.Context(), "infra"); err != nil {
		t.Fatal(err)
	}
	if p := m.List()[0]; p.Commit != want {
		t.Errorf("after the branch was renamed: %+v", p)
	}
	if !slices.Equal(pushed, []string{"next"}) {
		t.Errorf("expected one push to next, got %q", pushed)
	}
}
