package projects

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"volant/controller/server/setup/settings"
)

func putFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o750), os.WriteFile(path, []byte(text), 0o640))
	}
}

// expectFiles takes "" for a missing file.
func expectFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, want := range files {
		if got, err := os.ReadFile(dir + "/" + name); string(got) != want {
			t.Errorf("%s: got %q and %v, want %q", name, got, err, want)
		}
	}
}

// copyNow returns a copy of the project's present files, and their digest.
func copyNow(t *testing.T, m *Manager) (*Project, string) {
	t.Helper()
	content, _, err := m.Content(m.Get("infra"))
	must(t, err)
	copied, err := m.Copy(t.Context(), m.Get("infra"), content.Directory)
	must(t, err)
	return copied, content.Directory
}

func TestCopyKeepsTheApprovedFiles(t *testing.T) {
	top := t.TempDir()
	dir := filepath.Join(top, "shop")
	putFiles(t, top, map[string]string{
		"shop/volant.yml": siteJob, "shop/site.yml": "approved", "shop/logs/run.log": "log", "shop/logs/notes": "approved", "shop/.git/HEAD": "head",
		"shop/ansible.cfg": "[defaults]\nlog_path = logs/run.log\nroles_path = " + dir + "/roles\n", "shop/__pycache__/a.pyc": "stale",
		"shared/role/main.yml": "approved", "shared/single": "approved", "neighbor/file": "outside",
	})
	for link, target := range map[string]string{"role": "../shared/role", "absolute": top + "/shared/single", "alias": "site.yml", "loop": ".", "dangling": "nowhere"} {
		must(t, os.Symlink(target, filepath.Join(dir, link)))
	}
	m := newManager(t, infra(t, settings.Project{Path: dir}, ""))
	copied, digest := copyNow(t, m)

	putFiles(t, top, map[string]string{
		"shop/site.yml": "edited", "shop/added": "edited", "shop/logs/added": "edited", "shop/nowhere": "edited", "shared/role/main.yml": "edited", "shared/single": "edited",
	})
	again, err := m.Copy(t.Context(), m.Get("infra"), digest)
	must(t, err)
	expectFiles(t, again.Path, map[string]string{
		"site.yml": "approved", "alias": "approved", "loop/site.yml": "approved", "role/main.yml": "approved", "absolute": "approved", "logs/notes": "approved",
		"added": "", "logs/added": "", "dangling": "", "__pycache__/a.pyc": "",
		"logs/run.log": "log", ".git/HEAD": "head", "../neighbor/file": "outside",
	})
	if got := m.state("infra").config(copied).Strings("DEFAULT_ROLES_PATH"); !slices.Equal(got, []string{copied.Path + "/roles"}) {
		t.Errorf("expected the roles of the copy, got %q", got)
	}
	original, originalErr := os.Stat(filepath.Join(dir, "volant.yml"))
	st, err := os.Stat(filepath.Join(copied.Path, "volant.yml"))
	must(t, originalErr, err)
	if st.Mode() != original.Mode() || !st.ModTime().Equal(original.ModTime()) {
		t.Errorf("expected the mode and time of the original, got %v and %v", st.Mode(), st.ModTime())
	}

	copyNow(t, m) // it removes the earlier copy
	if _, err := m.Copy(t.Context(), m.Get("infra"), digest); !errors.Is(err, ErrChanged) {
		t.Errorf("expected ErrChanged for files that are gone, got %v", err)
	}
	expectFiles(t, top, map[string]string{"neighbor/file": "outside", "shop/.git/HEAD": "head"})
}

func TestProjectGetsWhatRunsWriteToItsCopy(t *testing.T) {
	dir := t.TempDir()
	putFiles(t, dir, map[string]string{"volant.yml": siteJob, "site.yml": "approved", "state": "old", "other": "kept"})
	m := newManager(t, infra(t, settings.Project{Path: dir}, ""))
	copied, digest := copyNow(t, m)

	putFiles(t, copied.Path, map[string]string{"credentials/db": "generated", "state": "newer"})
	must(t, os.Remove(filepath.Join(copied.Path, "other")))
	putFiles(t, dir, map[string]string{"site.yml": "edited"})
	must(t, m.KeepOutput("infra", digest, 1))
	expectFiles(t, dir, map[string]string{"credentials/db": "generated", "state": "newer", "site.yml": "edited", "other": "kept"})

	// The project returns to the approved files.
	putFiles(t, dir, map[string]string{"site.yml": "approved", "state": "old"})
	must(t, os.RemoveAll(filepath.Join(dir, "credentials")), m.KeepOutput("infra", digest, 2))
	copied, again := copyNow(t, m)
	if again != digest {
		t.Fatal("expected each output to be written only once")
	}
	expectFiles(t, copied.Path, map[string]string{"credentials/db": "", "state": "old", "other": "kept"})
}

func TestOutputOverwritesNoEdit(t *testing.T) {
	dir := t.TempDir()
	putFiles(t, dir, map[string]string{"volant.yml": siteJob, "site.yml": "", "both": "old", "removed": "old", "touched": "old", "state": "old"})
	m := newManager(t, infra(t, settings.Project{Path: dir}, ""))
	copied, digest := copyNow(t, m)

	putFiles(t, copied.Path, map[string]string{"both": "by run", "creds/db": "generated", "removed": "by run", "touched": "old", "same": "equal", "state": "first"})
	putFiles(t, dir, map[string]string{"both": "new", "creds/db": "by hand", "touched": "by hand", "same": "equal"})
	must(t, os.Remove(filepath.Join(dir, "removed")))
	if err := m.KeepOutput("infra", digest, 7); err == nil || !strings.Contains(err.Error(), "creds/db") {
		t.Errorf("expected an error that names the conflicts, got %v", err)
	}

	putFiles(t, copied.Path, map[string]string{"state": "second"}) // by another run in the same copy
	must(t, m.KeepOutput("infra", digest, 8))
	expectFiles(t, dir, map[string]string{
		"both": "new", "both.request-7~": "by run", "creds/db": "by hand", "creds/db.request-7~": "generated", "removed": "", "removed.request-7~": "by run",
		"touched": "by hand", "touched.request-7~": "", "same": "equal", "same.request-7~": "", "state": "second", "both.request-8~": "",
	})
}

func TestOutputReachesItsDirectoryAfterTheSettingsChange(t *testing.T) {
	for name, change := range map[string]func(*testing.T, *Manager) *Manager{
		"removed":               func(_ *testing.T, m *Manager) *Manager { reload(m, nil); return m },
		"removed and restarted": func(_ *testing.T, m *Manager) *Manager { reload(m, nil); return New(m.Config) },
		"another path":          func(t *testing.T, m *Manager) *Manager { reload(m, &settings.Project{Path: t.TempDir()}); return m },
		"moved to git":          func(t *testing.T, m *Manager) *Manager { reload(m, &settings.Project{Git: t.TempDir()}); return m },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			putFiles(t, dir, map[string]string{"volant.yml": siteJob, "site.yml": ""})
			m := newManager(t, infra(t, settings.Project{Path: dir}, ""))
			copied, digest := copyNow(t, m)

			putFiles(t, copied.Path, map[string]string{"creds/db": "generated"})
			must(t, change(t, m).KeepOutput("infra", digest, 1))
			expectFiles(t, dir, map[string]string{"creds/db": "generated"})
		})
	}
}

func TestOutputThatCannotBeWrittenOutlivesTheCopy(t *testing.T) {
	dir := t.TempDir()
	putFiles(t, dir, map[string]string{"volant.yml": siteJob, "site.yml": ""})
	m := newManager(t, infra(t, settings.Project{Path: dir}, ""))
	copied, digest := copyNow(t, m)

	putFiles(t, copied.Path, map[string]string{"creds/db": "generated"})
	putFiles(t, dir, map[string]string{"creds": "a file in place of the directory"})
	original, err := filepath.EvalSymlinks(dir)
	must(t, err)
	kept := filepath.Join(m.Dir, "projects/infra/unstored/request-7", original)
	if err := m.KeepOutput("infra", digest, 7); err == nil || !strings.Contains(err.Error(), kept+"/creds/db") {
		t.Errorf("expected an error with the path of the kept file, got %v", err)
	}

	copyNow(t, m) // it removes the earlier copy
	expectFiles(t, copied.Path, map[string]string{"creds/db": ""})
	expectFiles(t, kept, map[string]string{"creds/db": "generated"})
}

func TestCopyFollowsAChangedPath(t *testing.T) {
	before, after := t.TempDir(), t.TempDir()
	files := map[string]string{"volant.yml": siteJob, "site.yml": "approved"}
	putFiles(t, before, files)
	putFiles(t, after, files)
	m := newManager(t, infra(t, settings.Project{Path: before}, ""))
	copyNow(t, m)

	reload(m, &settings.Project{Path: after})
	copied, _ := copyNow(t, m)
	putFiles(t, after, map[string]string{"site.yml": "edited"})
	expectFiles(t, copied.Path, files)
}
