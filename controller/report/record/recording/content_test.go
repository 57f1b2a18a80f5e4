package recording

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestFileNamesAreLocationIndependent: files have the same names wherever a project is, and those of the inventory's
// sources do not count.
func TestFileNamesAreLocationIndependent(t *testing.T) {
	var c content
	for _, path := range []string{
		"/srv/infra/site.yml", "/srv/infra/inventory/hosts", "/srv/infra/inventory/group_vars/web.yml",
		"/root/.ansible/roles/nginx/tasks/main.yml", "/usr/share/ansible/ansible_collections/a/b/plugins/modules/x.py",
	} {
		c.read(path, func() [32]byte { return [32]byte{1} })
	}
	l := c.line([]byte("key"), "/srv/infra", []string{"/srv/infra/inventory"})
	got := map[string]bool{}
	for name, digest := range l.Files {
		got[name] = len(digest) == 16
	}
	want := map[string]bool{
		"site.yml": true, "inventory/group_vars/web.yml": true, "roles/nginx/tasks/main.yml": true, "ansible_collections/a/b/plugins/modules/x.py": true,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if c.line(nil, "/srv/infra", nil) != nil {
		t.Error("digests without a key can be guessed")
	}
}
